//! Fetches AWS container credentials if the endpoint needs no token, or the token is in an
//! environment variable, as on Lambda with SnapStart. `object_store` only supports a token file.

use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use async_trait::async_trait;
use http::header::AUTHORIZATION;
use leasehold_core::Moment;
use leasehold_store::clock;
use object_store::CredentialProvider;
use object_store::aws::AwsCredential;
use object_store::client::{HttpRequestBody, HttpService as _};
use parking_lot::Mutex;
use serde_json::Value;

use super::connector::Connector;
use super::credential_cache::driver_error;
use super::login::header_safe;

/// The endpoint is local, and rotates the credentials well before they expire.
const CACHE_TTL: Duration = Duration::from_mins(1);

pub(super) struct Container {
    uri: String,
    token: Option<String>,
    connector: Connector,
    cached: Mutex<Option<(Arc<AwsCredential>, Moment)>>,
}

impl Container {
    pub(super) fn new(uri: &str, token: Option<&str>, connector: Connector) -> Self {
        let (uri, token) = (uri.to_owned(), token.map(str::to_owned));
        Self { uri, token, connector, cached: Mutex::default() }
    }
}

#[async_trait]
impl CredentialProvider for Container {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let now = clock::now();
        let cached = self.cached.lock().clone().filter(|(_, fetched)| now < *fetched + CACHE_TTL);
        if let Some((credential, _)) = cached {
            return Ok(credential);
        }
        let mut request = http::Request::get(&self.uri);
        if let Some(token) = &self.token {
            request = request.header(AUTHORIZATION, token);
        }
        let request = request.body(HttpRequestBody::empty()).map_err(driver_error)?;
        let response = self.connector.call(request).await.map_err(driver_error)?;
        let body = response.into_body().bytes().await.map_err(driver_error)?;
        let invalid = || driver_error(io::Error::from(io::ErrorKind::InvalidData));
        let credential = Arc::new(parse(&body).ok_or_else(invalid)?);
        *self.cached.lock() = Some((Arc::clone(&credential), now));
        Ok(credential)
    }
}

fn parse(body: &[u8]) -> Option<AwsCredential> {
    let json: Value = serde_json::from_slice(body).ok()?;
    let field = |name: &str| Some(header_safe(json[name].as_str()?).ok()?.to_owned());
    let (key_id, secret_key) = (field("AccessKeyId")?, field("SecretAccessKey")?);
    Some(AwsCredential { key_id, secret_key, token: field("Token") })
}

impl fmt::Debug for Container {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Container")
    }
}
