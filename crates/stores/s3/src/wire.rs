//! The requests to a bucket. Only this module and its parts know `object_store`.

mod aws;
mod connector;
mod failure;
mod login;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use http::Extensions;
use leasehold_register::{Loaded, ServerTime, Stored, Swapped};
use leasehold_store::ErrorKind;
use leasehold_store::failure::Failure;
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::path::Path;
use object_store::{Attribute, GetOptions, ObjectStore, PutMode, PutOptions, UpdateVersion};
use parking_lot::Mutex;

use self::connector::{Answer, Exchange, Progress};
use self::login::Source;
pub(crate) use self::login::Variables;
use crate::config::{Cloud, Config};
use crate::endpoint::Endpoint;

/// The condition of a write: an `ETag`, or a generation of Google Cloud Storage.
pub(crate) type Version = String;

/// Google Cloud Storage and R2 allow one write a second to an object, and answer others with 429.
const THROTTLED_FOR: Duration = Duration::from_millis(1100);

trait Driver: ObjectStore + PaginatedListStore {}

impl<T: ObjectStore + PaginatedListStore> Driver for T {}

/// The driver of a bucket, with the facts that were found for it.
struct Connection {
    driver: Box<dyn Driver>,
    endpoint: Endpoint,
    source: Source,
    has_had_credentials: AtomicBool,
}

pub(crate) struct Wire {
    pub(crate) config: Config,
    variables: Variables,
    connection: Mutex<Option<Arc<Connection>>>,
}

impl Wire {
    pub(crate) fn new(config: Config, variables: Variables) -> Self {
        Self { config, variables, connection: Mutex::default() }
    }

    pub(crate) fn endpoint(&self) -> Result<Endpoint, Failure> {
        Ok(self.connection()?.endpoint.clone())
    }

    /// A version in the form of the service, which no object has.
    pub(crate) fn impossible_version(&self) -> Version {
        match self.config.cloud {
            Cloud::Aws => format!("\"{}\"", "0".repeat(32)),
            Cloud::Google => "1".to_owned(),
            Cloud::Azure => "\"0x8D0000000000000\"".to_owned(),
        }
    }

    pub(crate) async fn get(&self, name: &str) -> Result<Loaded<Version>, Failure> {
        let (path, connection) = (self.path(name)?, self.connection()?);
        let request = |extensions| async {
            let options = GetOptions { extensions, ..GetOptions::default() };
            let object = connection.driver.get_opts(&path, options).await?;
            let version = self.version(object.meta.e_tag.clone(), object.meta.version.clone());
            Ok((object.bytes().await?, version))
        };
        let (object, answer) = self.ask(&connection, request).await.map_err(failure::of_a_read)?;
        let stored = match object {
            Some((bytes, Some(version))) => {
                let text = String::from_utf8(bytes.into()).map_err(|_| {
                    let detail = format!("the object {path} is no text; use another prefix");
                    Failure::new(ErrorKind::Corrupt, detail)
                })?;
                Some(Stored { text, version, shown: None })
            }
            _ if answer.is_missing_object() => None,
            _ => return Err(failure::of_a_read(self.refusal(&answer, "read an object"))),
        };
        Ok(Loaded { stored, time: answer.time()? })
    }

    /// Writes if the object has the version `expected`, or with `None` if there is no object.
    pub(crate) async fn put(
        &self,
        name: &str,
        expected: Option<&Version>,
        text: &str,
    ) -> Result<Swapped<Version>, Failure> {
        let (path, connection) = (self.path(name)?, self.connection()?);
        let request = |extensions| {
            let mode = expected.map_or(PutMode::Create, |version| {
                let (e_tag, version) = (Some(version.clone()), Some(version.clone()));
                PutMode::Update(UpdateVersion { e_tag, version })
            });
            let headers = [
                (Attribute::ContentType, "application/json"),
                (Attribute::CacheControl, "no-store"),
            ];
            let attributes = headers.into_iter().collect();
            let options = PutOptions { mode, attributes, extensions, ..PutOptions::default() };
            connection.driver.put_opts(&path, text.to_owned().into(), options)
        };
        let (mut written, mut answer) = self.ask(&connection, request).await?;
        // A throttled write had no effect, so its repetition cannot conflict with it.
        if answer.status == 429 {
            tokio::time::sleep(THROTTLED_FOR).await;
            (written, answer) = self.ask(&connection, request).await?;
        }
        if let Some(version) = written.and_then(|put| self.version(put.e_tag, put.version)) {
            let time = answer.time().map_err(Failure::outcome_unknown)?;
            Ok(Swapped::Written { version, time })
        } else if answer.is_conflict() || (expected.is_some() && answer.is_missing_object()) {
            Ok(Swapped::Conflict)
        } else {
            Err(self.refusal(&answer, "write an object"))
        }
    }

    /// The objects whose names begin with `head`, and that were written within `age`.
    pub(crate) async fn list(&self, head: &str, age: Duration) -> Result<Vec<String>, Failure> {
        let (connection, folder) = (self.connection()?, &self.config.folder);
        let prefix = format!("{folder}{head}");
        let (mut names, mut page_token) = (Vec::new(), None);
        loop {
            let request = |extensions| {
                let (delimiter, page_token) = (Some("/".into()), page_token.take());
                let options =
                    PaginatedListOptions { delimiter, page_token, extensions, ..<_>::default() };
                connection.driver.list_paginated(Some(&prefix), options)
            };
            let (page, answer) =
                self.ask(&connection, request).await.map_err(failure::of_a_read)?;
            let refused = || failure::of_a_read(self.refusal(&answer, "list the objects"));
            let page = page.ok_or_else(refused)?;
            let ServerTime(now) = answer.time()?;
            let oldest = Duration::from_micros(now).saturating_sub(age).as_secs();
            let recent = page.result.objects.iter().filter(|object| {
                u64::try_from(object.last_modified.timestamp()).is_ok_and(|at| at >= oldest)
            });
            names.extend(recent.filter_map(|object| object.location.filename().map(str::to_owned)));
            page_token = page.page_token.filter(|token| !token.is_empty());
            if page_token.is_none() {
                return Ok(names);
            }
        }
    }

    /// Sends one request. The errors of the driver go no further, because they may contain a signed
    /// URL or a token that the server repeats. So the answer tells what went wrong.
    async fn ask<T, F>(
        &self,
        connection: &Connection,
        request: impl FnOnce(Extensions) -> F,
    ) -> Result<(Option<T>, Answer), Failure>
    where
        F: Future<Output = object_store::Result<T>>,
    {
        let (exchange, limit) = (Exchange::default(), self.config.timeout);
        let outcome = tokio::time::timeout(limit, request(exchange.extensions())).await;
        let progress = exchange.progress();
        if !matches!(progress, Progress::Unsent) {
            connection.has_had_credentials.store(true, Ordering::Relaxed);
        }
        match (progress, outcome) {
            (Progress::Answered(answer), outcome) => {
                Ok((outcome.ok().and_then(Result::ok), answer))
            }
            (Progress::Broken(failure), _) => Err(failure),
            (Progress::Sent, _) => Err(Failure::unanswered(limit).outcome_unknown()),
            (Progress::Unsent, outcome) => {
                let error = outcome.ok().and_then(Result::err);
                Err(failure::of_credentials(self.config.cloud, connection, error.as_ref()))
            }
        }
    }

    fn refusal(&self, answer: &Answer, attempt: &str) -> Failure {
        let failure = failure::of_answer(&self.config, answer, attempt);
        if failure.kind == ErrorKind::Denied {
            // The next request reads the files again, which may have newer keys.
            *self.connection.lock() = None;
        }
        failure
    }

    fn connection(&self) -> Result<Arc<Connection>, Failure> {
        let mut kept = self.connection.lock();
        if let Some(connection) = &*kept {
            return Ok(Arc::clone(connection));
        }
        let connection = match self.config.cloud {
            Cloud::Aws => aws::connect(&self.config, &self.variables)?,
            Cloud::Google => login::google(&self.config, &self.variables)?,
            Cloud::Azure => login::azure(&self.config, &self.variables)?,
        };
        Ok(Arc::clone(kept.insert(Arc::new(connection))))
    }

    fn path(&self, name: &str) -> Result<Path, Failure> {
        Path::parse(format!("{}{name}", self.config.folder)).map_err(|error| {
            Failure::new(ErrorKind::Invalid, "no object can have this name").because(error)
        })
    }

    fn version(&self, e_tag: Option<String>, generation: Option<String>) -> Option<Version> {
        let version = if self.config.cloud == Cloud::Google { generation } else { e_tag };
        // A server may take an empty condition for no condition.
        version.filter(|version| !version.trim_matches('"').is_empty())
    }
}
