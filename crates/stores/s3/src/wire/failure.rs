//! The meaning of a refusal, and its cure.

use std::error::Error as StdError;
use std::sync::atomic::Ordering;

use leasehold_store::failure::Failure;
use leasehold_store::{Effect, ErrorKind};

use super::Connection;
use super::connector::{Answer, NoCredentials};
use super::login::{self, Source};
use crate::config::{Cloud, Config};

/// The codes for credentials that are wrong or have expired.
const BAD_CREDENTIALS: &str = "InvalidAccessKeyId SignatureDoesNotMatch ExpiredToken InvalidToken \
    TokenRefreshRequired InvalidSecurity AuthenticationFailed InvalidAuthenticationInfo";

/// A read has no effect, however it ends.
pub(super) fn of_a_read(failure: Failure) -> Failure {
    Failure { effect: Effect::None, ..failure }
}

/// `attempt` is a verb phrase.
pub(super) fn of_answer(config: &Config, answer: &Answer, attempt: &str) -> Failure {
    let Answer { status, code, region, .. } = answer;
    let failure = |kind, cure: &str| -> Failure {
        let said = format!("{status} {code}");
        Failure::new(kind, format!("the service answered {}: {cure}", said.trim_end()))
    };
    match (*status, code.as_str()) {
        (_, "NoSuchBucket" | "ContainerNotFound") => {
            let bucket = &config.bucket;
            let command = match config.cloud {
                Cloud::Aws => "aws s3 mb s3://",
                Cloud::Google => "gcloud storage buckets create gs://",
                Cloud::Azure => "az storage container create --name ",
            };
            let cure = format!("there is no bucket {bucket}; create it: {command}{bucket}");
            failure(ErrorKind::Invalid, &cure)
        }
        (301 | 307, _) | (400, "AuthorizationHeaderMalformed" | "InvalidRegionName") => {
            let region = region.as_deref().unwrap_or("REGION");
            let cure = format!("the bucket is elsewhere; add ?region={region}, or its ?endpoint=");
            failure(ErrorKind::Invalid, &cure)
        }
        (_, "RequestTimeTooSkewed") => {
            failure(ErrorKind::Denied, "the clock of this machine is too far off to sign; set it")
        }
        _ if *status == 401 || BAD_CREDENTIALS.split(' ').any(|bad| bad == code) => {
            let cure =
                format!("the credentials are wrong or expired; {}", login::cure(config.cloud));
            failure(ErrorKind::Denied, &cure)
        }
        (403, _) => {
            let cure = format!("the credentials may not {attempt}; {}", rights(config));
            failure(ErrorKind::Denied, &cure)
        }
        (501, _) => {
            failure(ErrorKind::Unsupported, "it lacks conditional writes; use another store")
        }
        (507, _) => failure(ErrorKind::Full, "it has no space left").outcome_unknown(),
        (429, _) => failure(ErrorKind::Unavailable, "too many clients use this key or bucket"),
        (408 | 500.., _) | (400, "RequestTimeout") => {
            failure(ErrorKind::Unavailable, "it is overloaded or in trouble").outcome_unknown()
        }
        (400.., code) if !code.is_empty() => {
            failure(ErrorKind::Invalid, &format!("it refuses to {attempt} in this bucket"))
        }
        // A proxy may answer for a server that restarts, and then a wait has to go on.
        _ => failure(ErrorKind::Unavailable, "this is no answer of a bucket; check the endpoint")
            .outcome_unknown(),
    }
}

/// The least rights that all verbs need.
fn rights(Config { cloud, bucket, folder, .. }: &Config) -> String {
    match cloud {
        Cloud::Aws => format!(
            "give them this policy: {{\"Version\":\"2012-10-17\",\"Statement\":[{{\"Effect\":\
             \"Allow\",\"Action\":[\"s3:GetObject\",\"s3:PutObject\",\"s3:ListBucket\"],\
             \"Resource\":[\"arn:aws:s3:::{bucket}\",\"arn:aws:s3:::{bucket}/{folder}*\"]}}]}}"
        ),
        Cloud::Google => format!("give them the role roles/storage.objectUser on gs://{bucket}"),
        Cloud::Azure => format!("give them the role Storage Blob Data Contributor on {bucket}"),
    }
}

/// The driver got no credentials, so it sent nothing. Without an `error`, the time was over.
pub(super) fn of_credentials(
    cloud: Cloud,
    connection: &Connection,
    error: Option<&object_store::Error>,
) -> Failure {
    let first = error.map(|error| error as &(dyn StdError + 'static));
    let mut causes = std::iter::successors(first, |error| (*error).source());
    let mut failure = match (causes.find_map(|cause| cause.downcast_ref()), error) {
        (Some(NoCredentials(failure)), _) => of_a_read(failure.clone()),
        (None, None) => Failure::new(ErrorKind::Unavailable, "the credentials came too late"),
        (None, Some(_)) => {
            let detail = "no credentials: a file with a token, or the answer to it, cannot be read";
            Failure::new(ErrorKind::Denied, detail)
        }
    };
    // Most machines have no instance metadata, and a wait for them would never end.
    let is_first = !connection.has_had_credentials.load(Ordering::Relaxed);
    if connection.source == Source::Instance && is_first {
        let detail = "there are no credentials, also not in the instance metadata";
        failure = Failure::new(ErrorKind::Denied, format!("{detail}; {}", login::cure(cloud)))
            .because(NoCredentials(failure));
    }
    failure
}
