//! Chooses the one source of AWS credentials that a store uses.
//!
//! The default chain of `aws-config` would try the next source when one is incomplete, prefer a
//! profile to a web identity, and send an instance's credentials to any endpoint. Another identity
//! may belong to another account, where the same table name has separate locks.

use leasehold_store::ErrorKind;
use leasehold_store::failure::Failure;
use object_store::aws::AwsCredential;

use super::login::{self, Source, Variables, denied};
use super::profile::Profile;
use super::sdk::{Provider, credential};
use crate::config::{Access, Cloud};
use crate::endpoint::Endpoint;

const KEYS: [&str; 3] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];
/// The first two enable container credentials.
const CONTAINER_VARIABLES: [&str; 4] = [
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
];
const ENDPOINT_VARIABLES: [&str; 4] = [
    "AWS_ENDPOINT_URL",
    "AWS_ENDPOINT_URL_STS",
    "AWS_ENDPOINT_URL_SSO",
    "AWS_ENDPOINT_URL_SSO_OIDC",
];
/// These settings take precedence over a profile's keys.
const LOGIN_SETTINGS: [&str; 4] =
    ["sso_session", "sso_start_url", "role_arn", "credential_process"];
/// These settings need one of the [`LOGIN_SETTINGS`].
const DEPENDENT_SETTINGS: [&str; 4] =
    ["source_profile", "web_identity_token_file", "sso_account_id", "sso_role_name"];
const METADATA_ENDPOINT: &str = "http://169.254.169.254";

pub(super) enum Identity {
    Keys(AwsCredential),
    Provided(Provider, Source),
}

/// Returns the first source that is configured, or fails if that source is incomplete. `to` is the
/// store's endpoint, and `sts` is the default host for exchanging a web identity.
pub(super) fn choose(
    access: &Access,
    variables: &Variables,
    profile: &Profile,
    to: &Endpoint,
    sts: &str,
) -> Result<Identity, Failure> {
    if access.login.has_password() {
        let key = access.login.blocking_account()?;
        return keys([key.user.as_deref(), Some(key.expose_password()), None]);
    }
    if variables.get(&KEYS[..2]).is_some() {
        return keys(KEYS.map(|name| variables.get(&[name])));
    }
    match (variables.get(&["AWS_WEB_IDENTITY_TOKEN_FILE"]), variables.get(&["AWS_ROLE_ARN"])) {
        (Some(token_file), Some(role)) => return web_identity(token_file, role, variables, sts),
        (Some(_), None) if !profile.has_any(&["web_identity_token_file"]) => {
            return Err(denied("a role needs both AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN"));
        }
        _ => {}
    }
    if let Some(identity) = from_profile(profile, variables)? {
        return Ok(identity);
    }
    if variables.get(&CONTAINER_VARIABLES[..2]).is_some() {
        require_in_process(variables, &CONTAINER_VARIABLES)?;
        return Ok(Identity::Provided(Provider::Container, Source::Service));
    }
    let endpoint = metadata_endpoint(variables)?;
    if variables.get(&["AWS_EC2_METADATA_SERVICE_ENDPOINT"]).is_none() {
        login::instance(Cloud::Aws, to)?;
    }
    Ok(Identity::Provided(Provider::Instance(endpoint), Source::Instance))
}

fn keys(keys: [Option<&str>; 3]) -> Result<Identity, Failure> {
    let [Some(id), Some(secret), token] = keys else {
        return Err(denied("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"));
    };
    credential(id, secret, token).map(Identity::Keys)
}

fn web_identity(
    token_file: &str,
    role: &str,
    variables: &Variables,
    sts: &str,
) -> Result<Identity, Failure> {
    let sts = Endpoint::parse(variables.get(&["AWS_ENDPOINT_URL_STS"]).unwrap_or(sts));
    let provider = Provider::WebIdentity {
        token_file: token_file.into(),
        role: role.to_owned(),
        session: variables.get(&["AWS_ROLE_SESSION_NAME"]).unwrap_or("WebIdentitySession").into(),
        sts: sts.ok_or_else(|| denied("AWS_ENDPOINT_URL_STS is not a URL"))?,
    };
    Ok(Identity::Provided(provider, Source::Service))
}

/// Returns `None` if the profile says nothing about credentials.
fn from_profile(profile: &Profile, variables: &Variables) -> Result<Option<Identity>, Failure> {
    let name = &profile.name;
    if profile.has_any(&LOGIN_SETTINGS) {
        require_in_process(variables, &[CONTAINER_VARIABLES, ENDPOINT_VARIABLES].concat())?;
        let (files, metadata) = (profile.files(), metadata_endpoint(variables));
        let provider = Provider::Profile { name: name.clone(), files, metadata };
        return Ok(Some(Identity::Provided(provider, Source::Service)));
    }
    let problem = match KEYS.map(|name| profile.get(&name.to_lowercase())) {
        _ if profile.has_any(&["login_session"]) => format!(
            "uses `aws login`, which is not supported. Add a second profile with \
             `credential_process = aws configure export-credentials --profile {name}`"
        ),
        found @ [Some(_), Some(_), _] => return keys(found).map(Some),
        [Some(_), ..] | [_, Some(_), _] => {
            "is incomplete. Set both aws_access_key_id and aws_secret_access_key".to_owned()
        }
        _ if profile.has_any(&DEPENDENT_SETTINGS) => {
            "is incomplete. Set its role_arn or sso_session".to_owned()
        }
        _ if profile.is_empty() && name != "default" => {
            return Err(denied(format!(
                "AWS_PROFILE does not match any profile in ~/.aws. To log in, {}",
                Cloud::Aws.login_hint()
            )));
        }
        _ => return Ok(None),
    };
    Err(denied(format!("the AWS profile {name:?} {problem}")))
}

/// The address of the instance metadata service. Fails if the service must not be contacted.
fn metadata_endpoint(variables: &Variables) -> Result<Endpoint, Failure> {
    let disabled = variables.get(&["AWS_EC2_METADATA_DISABLED"]);
    if disabled.is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return Err(denied(format!(
            "no credentials were found, and AWS_EC2_METADATA_DISABLED rules out instance metadata. \
             To log in, {}",
            Cloud::Aws.login_hint()
        )));
    }
    let named = variables.get(&["AWS_EC2_METADATA_SERVICE_ENDPOINT"]);
    Endpoint::parse(named.unwrap_or(METADATA_ENDPOINT))
        .ok_or_else(|| denied("AWS_EC2_METADATA_SERVICE_ENDPOINT is not a URL"))
}

/// `aws-config` reads these variables from the process, so a store that was given other values
/// would get another identity.
fn require_in_process(variables: &Variables, names: &[&str]) -> Result<(), Failure> {
    let process = Variables::new(login::environment());
    let differing = names.iter().find(|name| variables.get(&[name]) != process.get(&[name]));
    differing.map_or(Ok(()), |name| {
        let detail = format!(
            "{name} has a different value in the process's environment, where the AWS SDK reads \
             it. Set it there before you create the store"
        );
        Err(Failure::new(ErrorKind::Invalid, detail))
    })
}
