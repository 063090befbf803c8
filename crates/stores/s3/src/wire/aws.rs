//! Resolves the credentials, region and endpoint for an AWS service, with the same precedence as
//! the AWS tools.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Once};

use leasehold_store::failure::Failure;
use leasehold_store::url::unreadable;
use leasehold_store::{ErrorKind, input};
use object_store::RetryConfig;
use object_store::aws::{
    AmazonS3Builder, AmazonS3ConfigKey as Setting, AwsCredentialProvider, Checksum,
};

use super::connector::Connector;
use super::container::Container;
use super::credential_cache;
use super::hosts::{self, Variant};
use super::login::{self, Connection, Source, Variables, denied, header_safe};
use crate::config::{Access, Cloud, Config};
use crate::endpoint::{self, Endpoint};

const CONTAINER_URI: &str = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
/// The variables that each credential provider requires: web identity, ECS and EKS Pod Identity.
const PROVIDER_VARIABLES: [&[&str]; 3] = [
    &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"],
    &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"],
    &[CONTAINER_URI, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"],
];
/// Optional for a web identity.
const STS_VARIABLES: [&str; 2] = ["AWS_ROLE_SESSION_NAME", "AWS_ENDPOINT_URL_STS"];
const ENCRYPTION_VARIABLES: [&str; 2] = ["AWS_SERVER_SIDE_ENCRYPTION", "AWS_SSE_KMS_KEY_ID"];
/// These keys select login methods that need the AWS CLI or an SDK.
const UNSUPPORTED_PROFILE_KEYS: [&str; 5] =
    ["sso_session", "sso_start_url", "role_arn", "credential_process", "login_session"];

type Profile = BTreeMap<String, String>;

pub(super) struct Settings<'a> {
    pub(super) endpoint: Endpoint,
    pub(super) region: String,
    variant: Variant,
    access: &'a Access,
    variables: &'a Variables,
    profile: Profile,
}

impl<'a> Settings<'a> {
    /// `service` is the first label of the service's host names, such as `s3`.
    pub(super) fn find(
        service: &str,
        bucket: Option<&str>,
        access: &'a Access,
        variables: &'a Variables,
    ) -> Result<Self, Failure> {
        let profile =
            if access.login.has_password() { Profile::new() } else { profile(service, variables)? };
        let setting = |names: &[&str], key: &str| {
            variables.get(names).or(profile.get(key).map(String::as_str))
        };
        let region = setting(&["AWS_REGION", "AWS_DEFAULT_REGION"], "region");
        let region = access.region.as_deref().or(region).unwrap_or("us-east-1");
        if !endpoint::is_word(region) {
            let detail = "AWS_REGION or the profile's region must be a name such as eu-west-1";
            return Err(Failure::new(ErrorKind::Invalid, detail));
        }
        let own_variable = format!("AWS_ENDPOINT_URL_{}", service.to_uppercase());
        let named = setting(&[&own_variable, "AWS_ENDPOINT_URL"], "endpoint_url");
        if named.is_none() && access.endpoint.is_none() && profile.contains_key("services") {
            let detail = "a profile's `services` section is not supported. Specify the server \
                          with ?endpoint=";
            return Err(Failure::new(ErrorKind::Invalid, detail));
        }
        let differs =
            |key: &str, used: Option<&str>| profile.get(key).is_some_and(|it| Some(&**it) != used);
        if (access.region.is_none() && differs("s3.region", Some(region)))
            || (access.endpoint.is_none() && differs("s3.endpoint_url", named))
        {
            static WARNED: Once = Once::new();
            WARNED.call_once(|| {
                tracing::warn!(
                    "{service} ignores the profile's region and endpoint under `s3 =`, but 0.2.3 \
                     used them. If such clients share the locks, set ?region= and ?endpoint= on all"
                );
            });
        }
        let is_on = |key: &str| {
            setting(&[&format!("AWS_{}", key.to_uppercase())], key)
                .is_some_and(|it| it.eq_ignore_ascii_case("true"))
        };
        let mut variant = Variant {
            is_fips: is_on("use_fips_endpoint"),
            is_dual_stack: is_on("use_dualstack_endpoint"),
        };
        let is_custom = named.is_some() || access.endpoint.is_some();
        // S3's FIPS endpoints need the bucket in the host name, where a dot breaks the certificate.
        let has_fips = hosts::has_fips(region) && !bucket.is_some_and(|it| it.contains('.'));
        if variant.is_fips && !has_fips && !is_custom {
            static WARNED: Once = Once::new();
            WARNED.call_once(|| {
                tracing::warn!(
                    "AWS_USE_FIPS_ENDPOINT is ignored, because no FIPS endpoint is known for this \
                     region or bucket name. If there is one, specify it with ?endpoint="
                );
            });
        }
        variant.is_fips &= has_fips;
        let mut host = variant.host(service, region);
        if let Some(bucket) = bucket.filter(|_| variant.is_fips) {
            host.insert_str(0, &format!("{bucket}."));
        }
        let endpoint = login::endpoint(access, named.unwrap_or(&host))?;
        let region = access.region.as_deref().or(endpoint.region()).unwrap_or(region).to_owned();
        Ok(Self { endpoint, region, variant, access, variables, profile })
    }

    /// Chooses the credentials for the endpoint `to`, and passes them to `driver`. See
    /// [`login::build`].
    pub(super) fn connect<D>(
        &self,
        to: Endpoint,
        error_message: &str,
        driver: impl FnOnce(AwsCredentialProvider, Connector, RetryConfig) -> object_store::Result<D>,
    ) -> Result<Arc<Connection<D>>, Failure> {
        // The driver only exposes its credential providers through a bucket, so build a
        // placeholder.
        let builder = AmazonS3Builder::new().with_bucket_name("none").with_region(&self.region);
        let sts = format!("https://{}", self.variant.host("sts", &self.region));
        let builder = with_variables(
            builder.with_config(Setting::StsEndpoint, sts),
            self.variables,
            &STS_VARIABLES,
        );
        let (provider, source) = credentials(builder, self, &to)?;
        let bundle = self.profile.get("ca_bundle").map(String::as_str);
        let bundle = self.variables.get(&["AWS_CA_BUNDLE"]).or(bundle).map(Path::new);
        login::build(
            (to, source),
            self.access.ca.as_deref().or(bundle),
            error_message,
            |connector, no_retries| {
                let provider: AwsCredentialProvider = match provider {
                    Provider::Driver(builder) => {
                        let builder = builder.with_http_connector(connector.clone());
                        Arc::clone(builder.with_retry(no_retries.clone()).build()?.credentials())
                    }
                    Provider::Container { uri, token } => {
                        Arc::new(Container::new(uri, token, connector.clone()))
                    }
                };
                let provider = if source == Source::Static {
                    provider
                } else {
                    credential_cache::with_fallback(&provider)
                };
                driver(provider, connector, no_retries)
            },
        )
    }
}

enum Provider<'a> {
    Driver(Box<AmazonS3Builder>),
    Container { uri: &'a str, token: Option<&'a str> },
}

impl From<AmazonS3Builder> for Provider<'_> {
    fn from(builder: AmazonS3Builder) -> Self {
        Self::Driver(Box::new(builder))
    }
}

pub(super) fn connect(
    config: &Config,
    variables: &Variables,
    with_checksums: bool,
) -> Result<Arc<Connection>, Failure> {
    let settings = Settings::find("s3", Some(&config.bucket), &config.access, variables)?;
    let bucket = settings.endpoint.bucket_url(&config.bucket, config.is_virtual);
    let endpoint = Endpoint::parse(&bucket).ok_or_else(|| {
        Failure::new(ErrorKind::Invalid, "style=virtual requires an endpoint with a host name")
    })?;
    // In virtual-hosted style, the driver uses the endpoint as the bucket's URL.
    let mut builder = AmazonS3Builder::new()
        .with_disable_bulk_delete(true)
        .with_bucket_name(&config.bucket)
        .with_region(&settings.region)
        .with_virtual_hosted_style_request(true)
        .with_endpoint(bucket);
    if with_checksums {
        builder = builder.with_checksum_algorithm(Checksum::SHA256);
    }
    let builder = with_variables(builder, variables, &ENCRYPTION_VARIABLES);
    let error_message = "AWS_SERVER_SIDE_ENCRYPTION must be AES256, aws:kms or aws:kms:dsse";
    let connection =
        settings.connect(endpoint, error_message, |credentials, connector, no_retries| {
            builder
                .with_credentials(credentials)
                .with_http_connector(connector)
                .with_retry(no_retries)
                .build()
        })?;
    Ok(connection)
}

fn credentials<'a>(
    builder: AmazonS3Builder,
    Settings { access, variables, profile, .. }: &'a Settings<'_>,
    to: &Endpoint,
) -> Result<(Provider<'a>, Source), Failure> {
    const KEYS: [&str; 3] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];
    if access.login.has_password() {
        let key = access.login.blocking_account()?;
        return with_keys(builder, [key.user.as_deref(), Some(key.expose_password()), None]);
    }
    if variables.get(&KEYS[..2]).is_some() {
        return with_keys(builder, KEYS.map(|name| variables.get(&[name])));
    }
    let is_set = |names: &&[&str]| names.iter().all(|name| variables.get(&[name]).is_some());
    let service = PROVIDER_VARIABLES.into_iter().find(is_set);
    // A web identity takes precedence over a profile, and a profile over a container.
    if service != Some(PROVIDER_VARIABLES[0]) {
        if let Some(key) = UNSUPPORTED_PROFILE_KEYS.iter().find(|key| profile.contains_key(**key)) {
            return Err(denied(format!(
                "a profile with `{key}` is not supported. Export its keys instead: eval \"$(aws \
                 configure export-credentials --format env)\""
            )));
        }
        let keys = KEYS.map(|name| profile.get(&name.to_lowercase()).map(String::as_str));
        if keys[0].is_some() {
            return with_keys(builder, keys);
        }
    }
    if let Some(names) = service {
        return Ok((with_variables(builder, variables, names).into(), Source::Service));
    }
    if let Some(uri) = variables.get(&[CONTAINER_URI]) {
        let token = variables.get(&["AWS_CONTAINER_AUTHORIZATION_TOKEN"]).map(header_safe);
        return Ok((Provider::Container { uri, token: token.transpose()? }, Source::Service));
    }
    let advice = Cloud::Aws.login_hint();
    if variables.get(&["AWS_PROFILE"]).is_some() && profile.is_empty() {
        return Err(denied(format!(
            "AWS_PROFILE does not match any profile in ~/.aws. To log in, {advice}"
        )));
    }
    if variables.get(&PROVIDER_VARIABLES[0][..1]).is_some() {
        return Err(denied(format!("a role needs both {}", PROVIDER_VARIABLES[0].join(" and "))));
    }
    let disabled = variables.get(&["AWS_EC2_METADATA_DISABLED"]);
    if disabled.is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        let detail = "no credentials were found, and AWS_EC2_METADATA_DISABLED rules out instance \
                      metadata";
        return Err(denied(format!("{detail}. To log in, {advice}")));
    }
    match variables.get(&["AWS_EC2_METADATA_SERVICE_ENDPOINT"]).map(Endpoint::parse) {
        Some(Some(at)) => {
            Ok((builder.with_metadata_endpoint(at.to_string()).into(), Source::Instance))
        }
        Some(None) => Err(denied("AWS_EC2_METADATA_SERVICE_ENDPOINT is not a URL")),
        None => Ok((builder.into(), login::instance(Cloud::Aws, to)?)),
    }
}

fn with_keys(
    builder: AmazonS3Builder,
    keys: [Option<&str>; 3],
) -> Result<(Provider<'static>, Source), Failure> {
    let [Some(id), Some(secret), token] = keys else {
        return Err(denied("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"));
    };
    let mut builder = builder.with_access_key_id(header_safe(id)?).with_secret_access_key(secret);
    if let Some(token) = token {
        builder = builder.with_token(header_safe(token)?);
    }
    Ok((builder.into(), Source::Static))
}

fn with_variables(
    builder: AmazonS3Builder,
    variables: &Variables,
    names: &[&str],
) -> AmazonS3Builder {
    names.iter().fold(builder, |builder, name| {
        match (name.to_lowercase().parse::<Setting>(), variables.get(&[name])) {
            (Ok(setting), Some(value)) => builder.with_config(setting, value),
            _ => builder,
        }
    })
}

/// Reads the selected profile. The credentials file overrides the config file. Unless `service` is
/// S3, settings nested under `s3 =` get the prefix `s3.`, so that they do not apply.
fn profile(service: &str, variables: &Variables) -> Result<Profile, Failure> {
    let name = variables.get(&["AWS_PROFILE"]).unwrap_or("default");
    // Honoring this variable would move upgraded clients to another account, where their locks
    // would not block the other clients.
    if variables.get(&["AWS_DEFAULT_PROFILE"]).is_some_and(|ignored| ignored != name) {
        static WARNED: Once = Once::new();
        WARNED.call_once(|| {
            tracing::warn!(
                "AWS_DEFAULT_PROFILE is ignored, so the profile is {name:?}. To use another one, set \
                 AWS_PROFILE on all clients that share the locks"
            );
        });
    }
    let files =
        [("AWS_CONFIG_FILE", ".aws/config"), ("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials")];
    let files = files.into_iter().filter_map(|(variable, usual)| variables.file(variable, usual));
    let mut profile = Profile::new();
    for file in files.filter(|file| file.exists()) {
        let text = input::read_file(&file).map_err(|error| unreadable(&file, error))?;
        // `block` is the indentation of an `s3 =` line whose nested settings are being read.
        let (mut is_chosen, mut block) = (false, None);
        for line in text.lines() {
            let (indent, line) = (line.len() - line.trim_start().len(), line.trim());
            if let Some((heading, _)) = line.strip_prefix('[').and_then(|it| it.split_once(']')) {
                is_chosen = heading.trim().trim_start_matches("profile ").trim() == name;
                block = None;
            } else if let Some((key, value)) =
                line.split_once('=').filter(|_| is_chosen && !line.starts_with(['#', ';']))
            {
                let mut key = key.trim().to_lowercase();
                block = block.filter(|outer| indent > *outer);
                if block.is_some() {
                    key.insert_str(0, "s3.");
                } else if service != "s3" && ["s3", "s3api"].contains(&&*key) {
                    block = Some(indent);
                }
                profile.insert(key, value.trim().to_owned());
            }
        }
    }
    profile.retain(|_, value| !value.is_empty());
    Ok(profile)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// This sends no request.
    #[test]
    fn the_endpoint_of_the_url_goes_before_that_of_a_variable() {
        let variables = [("AWS_ENDPOINT_URL".to_owned(), "http://127.0.0.1:1".to_owned())];
        for (url, endpoint) in [
            ("s3://id:secret@b", "http://127.0.0.1:1/b"),
            ("s3://id:secret@b?endpoint=http://127.0.0.1:2", "http://127.0.0.1:2/b"),
        ] {
            let found =
                connect(&Config::parse(url).unwrap(), &Variables::new(variables.clone()), false);
            assert_eq!(found.unwrap().endpoint.to_string(), endpoint);
        }
    }

    /// This sends no request.
    #[test]
    fn fips_is_used_only_where_it_can_work() {
        let variables = [("AWS_USE_FIPS_ENDPOINT".to_owned(), "True".to_owned())];
        for (url, endpoint) in [
            ("b?region=us-east-2", "https://b.s3-fips.us-east-2.amazonaws.com"),
            ("b?region=us-east-2&style=virtual", "https://b.s3-fips.us-east-2.amazonaws.com"),
            ("a.b?region=us-east-2", "https://s3.us-east-2.amazonaws.com/a.b"),
            ("b?region=eu-north-1", "https://s3.eu-north-1.amazonaws.com/b"),
            ("b?endpoint=http://127.0.0.1:2", "http://127.0.0.1:2/b"),
        ] {
            let config = Config::parse(&format!("s3://id:secret@{url}")).unwrap();
            let found = connect(&config, &Variables::new(variables.clone()), false);
            assert_eq!(found.unwrap().endpoint.to_string(), endpoint);
        }
    }
}
