//! Fetches temporary AWS credentials with `aws-config`.
//!
//! The SDK's errors and logs may quote a response or a `credential_process`'s output. Its logs are
//! therefore discarded, and its errors are replaced unless they only describe a profile.

use std::error::Error as _;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, SystemTime};

use aws_config::ecs::EcsCredentialsProvider;
use aws_config::imds::credentials::ImdsCredentialsProvider;
use aws_config::profile::ProfileFileCredentialsProvider;
use aws_config::provider_config::ProviderConfig;
use aws_config::retry::RetryConfig;
use aws_config::{BehaviorVersion, Region, imds};
use aws_credential_types::Credentials;
use aws_credential_types::credential_fn::provide_credentials_fn;
use aws_credential_types::provider::error::CredentialsError;
use aws_credential_types::provider::{self, ProvideCredentials as _};
use aws_runtime::env_config::file::EnvConfigFiles;
use aws_smithy_runtime_api::client::http::{
    HttpClient, HttpConnector, HttpConnectorFuture, HttpConnectorSettings, SharedHttpConnector,
};
use aws_smithy_runtime_api::client::orchestrator::{HttpRequest, HttpResponse};
use aws_smithy_runtime_api::client::result::ConnectorError;
use aws_smithy_runtime_api::client::runtime_components::RuntimeComponents;
use leasehold_store::failure::Failure;
use leasehold_store::{ErrorKind, input};
use object_store::aws::AwsCredential;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tracing::Dispatch;
use tracing::instrument::WithSubscriber as _;
use tracing::subscriber::NoSubscriber;

use super::connector::{Connector, NoCredentials};
use super::hosts::Variant;
use super::login::{denied, header_safe};
use crate::endpoint::Endpoint;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

static NO_LOGS: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(NoSubscriber::new()));

pub(super) enum Provider {
    WebIdentity {
        token_file: PathBuf,
        role: String,
        session: String,
        sts: Endpoint,
    },
    /// SSO, `role_arn` or `credential_process`.
    Profile {
        name: String,
        files: EnvConfigFiles,
        /// For `credential_source = Ec2InstanceMetadata`.
        metadata: Result<Endpoint, Failure>,
    },
    Container,
    Instance(Endpoint),
}

/// A source of credentials, and the settings for reaching it.
pub(super) struct Issuer {
    pub(super) provider: Provider,
    pub(super) region: String,
    pub(super) variant: Variant,
    pub(super) connector: Connector,
}

impl Issuer {
    /// Returns new credentials and their expiry. HTTP requests run on `runtime`, which owns the
    /// store's pooled connections.
    pub(super) async fn fetch(
        &self,
        runtime: Handle,
    ) -> Result<(AwsCredential, Option<SystemTime>), Failure> {
        let http = Http { connector: self.connector.clone(), runtime, failure: Arc::default() };
        match self.provide(&http).with_subscriber(NO_LOGS.clone()).await {
            Ok(it) => {
                let keys =
                    credential(it.access_key_id(), it.secret_access_key(), it.session_token());
                Ok((keys?, it.expiry()))
            }
            Err(error) => Err(self.explain(&error, http.failure.lock().take())),
        }
    }

    async fn provide(&self, http: &Http) -> provider::Result {
        let region = Region::new(self.region.clone());
        let config = ProviderConfig::without_region()
            .with_region(Some(region.clone()))
            .with_use_fips(Some(self.variant.is_fips))
            .with_use_dual_stack(Some(self.variant.is_dual_stack))
            .with_behavior_version(Some(BehaviorVersion::latest()))
            .with_retry_config(RetryConfig::disabled())
            .with_http_client(http.clone());
        match &self.provider {
            // The provider in `aws-config` would send the token to `AWS_ENDPOINT_URL`, which is
            // usually the address of the bucket or the table.
            Provider::WebIdentity { token_file, role, session, sts } => {
                let token = input::read_file(token_file).map_err(|error| {
                    http.fail(denied(format!("cannot read AWS_WEB_IDENTITY_TOKEN_FILE: {error}")))
                })?;
                let config = aws_sdk_sts::Config::builder()
                    .behavior_version(BehaviorVersion::latest())
                    .region(region)
                    .endpoint_url(sts.to_string())
                    .retry_config(RetryConfig::disabled())
                    .http_client(http.clone());
                from_web_identity(config.build(), token.trim(), role, session).await
            }
            Provider::Profile { name, files, metadata } => {
                let instance = (config.clone(), metadata.clone(), http.clone());
                let instance = provide_credentials_fn(move || {
                    let (config, metadata, http) = instance.clone();
                    async move { from_instance(&config, &metadata.map_err(|it| http.fail(it))?).await }
                });
                // Keys in the environment would have taken precedence over the profile.
                let environment = provide_credentials_fn(|| {
                    std::future::ready(Err(CredentialsError::not_loaded_no_source()))
                });
                let provider = ProfileFileCredentialsProvider::builder()
                    .configure(&config)
                    .profile_name(name)
                    .profile_files(files.clone())
                    .with_custom_provider("Ec2InstanceMetadata", instance)
                    .with_custom_provider("Environment", environment);
                provider.build().provide_credentials().await
            }
            Provider::Container => {
                EcsCredentialsProvider::builder().configure(&config).build().credentials().await
            }
            Provider::Instance(endpoint) => from_instance(&config, endpoint).await,
        }
    }

    /// `known` is the cause, if it was detected outside the SDK.
    fn explain(&self, error: &CredentialsError, known: Option<Failure>) -> Failure {
        let Provider::Profile { name, .. } = &self.provider else {
            return known.unwrap_or_else(|| {
                denied(match self.provider {
                    Provider::Container => {
                        "the container's endpoint returned no credentials. Check its response and \
                         the AWS_CONTAINER_ variables, which must not be empty. An endpoint that \
                         is not local or provided by ECS or EKS must use HTTPS"
                    }
                    _ => "the credential service's response contains no credentials",
                })
            });
        };
        let mut failure = known.unwrap_or_else(|| match (error, error.source()) {
            (
                CredentialsError::InvalidConfiguration(_)
                | CredentialsError::CredentialsNotLoaded(_),
                Some(cause),
            ) => {
                // An indented line continues a profile name, and may contain a secret.
                let cause = cause.to_string();
                denied(input::printable(cause.lines().next().unwrap_or_default()))
            }
            _ => denied("its SSO token, credential_process or other source failed"),
        });
        failure.detail = format!("cannot log in with the AWS profile {name:?}: {}", failure.detail);
        if failure.kind == ErrorKind::Denied {
            failure.detail += ". For SSO, run `aws sso login`. Otherwise, run `aws sts \
                               get-caller-identity` to see the full error";
        }
        failure
    }
}

pub(super) fn credential(
    id: &str,
    secret: &str,
    token: Option<&str>,
) -> Result<AwsCredential, Failure> {
    Ok(AwsCredential {
        key_id: header_safe(id)?.to_owned(),
        secret_key: secret.to_owned(),
        token: token.map(header_safe).transpose()?.map(str::to_owned),
    })
}

async fn from_web_identity(
    config: aws_sdk_sts::Config,
    token: &str,
    role: &str,
    session: &str,
) -> provider::Result {
    let request = aws_sdk_sts::Client::from_conf(config).assume_role_with_web_identity();
    let request = request.web_identity_token(token).role_arn(role).role_session_name(session);
    let response = request.send().await.map_err(CredentialsError::provider_error)?;
    let keys = response.credentials.ok_or_else(CredentialsError::not_loaded_no_source)?;
    let (token, expiry) = (Some(keys.session_token), keys.expiration.try_into().ok());
    Ok(Credentials::new(keys.access_key_id, keys.secret_access_key, token, expiry, "WebIdentity"))
}

async fn from_instance(config: &ProviderConfig, endpoint: &Endpoint) -> provider::Result {
    let client = imds::Client::builder().configure(config).max_attempts(1);
    let client = client.endpoint(endpoint.to_string()).map_err(CredentialsError::unhandled)?;
    let provider = ImdsCredentialsProvider::builder().configure(config).imds_client(client.build());
    provider.build().provide_credentials().await
}

/// Sends the SDK's requests with the store's HTTP client, so that they use its CAs and proxy.
#[derive(Debug, Clone)]
struct Http {
    connector: Connector,
    runtime: Handle,
    /// Why the last step failed.
    failure: Arc<Mutex<Option<Failure>>>,
}

impl Http {
    fn fail(&self, failure: Failure) -> CredentialsError {
        *self.failure.lock() = Some(failure);
        CredentialsError::not_loaded_no_source()
    }

    async fn send(&self, request: HttpRequest) -> Result<HttpResponse, Failure> {
        let invalid = || denied("the credential service's address or response is invalid");
        let request = request.try_into_http1x().map_err(|_| invalid())?;
        let request = request.map(|body| body.bytes().unwrap_or_default().to_vec().into());
        let connector = self.connector.clone();
        let sending = self.runtime.spawn(async move {
            let response = connector.request_credentials(request);
            tokio::time::timeout(REQUEST_TIMEOUT, response).await.ok()
        });
        let response = sending.await.ok().flatten().ok_or_else(|| NoCredentials::late().0)??;
        let (head, body) = response.into_parts();
        let body = body.bytes().await.map_err(|_| invalid())?;
        HttpResponse::try_from(http::Response::from_parts(head, body.into())).map_err(|_| invalid())
    }
}

impl HttpConnector for Http {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let http = self.clone();
        HttpConnectorFuture::new(async move {
            let outcome = http.send(request).await;
            *http.failure.lock() = outcome.as_ref().err().cloned();
            outcome.map_err(|failure| ConnectorError::other(NoCredentials(failure).into(), None))
        })
    }
}

impl HttpClient for Http {
    fn http_connector(
        &self,
        _: &HttpConnectorSettings,
        _: &RuntimeComponents,
    ) -> SharedHttpConnector {
        SharedHttpConnector::new(self.clone())
    }
}
