//! Classifies error responses, and suggests fixes.

use std::error::Error as StdError;

use leasehold_register::throttled;
use leasehold_store::failure::Failure;
use leasehold_store::{Effect, ErrorKind};

use super::answer::Answer;
use super::connector::NoCredentials;
use crate::config::{Cloud, Config};

/// From Google, Azure and R2.
const IMMUTABLE_OBJECT_CODES: [&str; 5] = [
    "RetentionPolicyNotMet",
    "ObjectUnderActiveHold",
    "BlobImmutableDueToPolicy",
    "BlobImmutableDueToLegalHold",
    "ObjectLockedByBucketPolicy",
];

pub(super) fn without_effect(failure: Failure) -> Failure {
    Failure { effect: Effect::None, ..failure }
}

const NO_CONDITIONS: &str = "it does not support conditional writes. Use a different store";

/// `attempt` is a verb phrase, such as "write an object".
pub(super) fn from_response(config: &Config, answer: &Answer, attempt: &str) -> Failure {
    let Answer { status, code, reason, region, .. } = answer;
    if let Some(advice) = answer.login_advice(config.cloud) {
        return answer.failure(ErrorKind::Denied, &advice);
    }
    let failure = |kind, advice: &str| answer.failure(kind, advice);
    let busy = |advice| throttled(failure(ErrorKind::Unavailable, advice), answer.retry_after);
    let is_about_kms = code.starts_with("KMS.") || reason.contains("kms:");
    match (*status, code.as_str()) {
        (_, "NoSuchBucket" | "ContainerNotFound") => {
            failure(ErrorKind::Invalid, &missing_bucket_advice(config))
        }
        (301 | 307, _) | (400, "AuthorizationHeaderMalformed" | "InvalidRegionName") => {
            let region = region.as_deref().unwrap_or("REGION");
            let advice = format!(
                "the bucket is in a different region. Add ?region={region}, or its ?endpoint="
            );
            failure(ErrorKind::Invalid, &advice)
        }
        (429, _) => busy("too many clients are using this key or bucket"),
        (400, "ThrottlingException" | "KMS.ThrottlingException") => {
            busy("the account is sending too many requests to KMS")
        }
        (400 | 403, _) if is_about_kms => {
            let is_denied = *status == 403 || code.contains("AccessDenied");
            let advice = "the KMS key cannot be used. The bucket's key, or the one in \
                        AWS_SSE_KMS_KEY_ID, must be enabled and in the bucket's region, and the \
                        credentials need kms:GenerateDataKey and kms:Decrypt on it";
            failure(if is_denied { ErrorKind::Denied } else { ErrorKind::Invalid }, advice)
        }
        (_, code) if IMMUTABLE_OBJECT_CODES.contains(&code) => failure(
            ErrorKind::Unsupported,
            "the bucket does not allow replacing objects. Use a bucket without a retention policy",
        ),
        (403, _) if reason.contains("explicit deny") => {
            let advice = format!(
                "a policy denies these credentials permission to {attempt}. Change the policy, or \
                 if it requires encryption, set AWS_SERVER_SIDE_ENCRYPTION and AWS_SSE_KMS_KEY_ID"
            );
            failure(ErrorKind::Denied, &advice)
        }
        (403, _) => {
            let advice = format!(
                "the credentials are not allowed to {attempt}. {}",
                permission_advice(config)
            );
            failure(ErrorKind::Denied, &advice)
        }
        (501, _) => failure(ErrorKind::Unsupported, NO_CONDITIONS),
        (507, _) => failure(ErrorKind::Full, "it has no space left").outcome_unknown(),
        (408 | 500.., _) | (400, "RequestTimeout") => {
            busy("it is overloaded or failing").outcome_unknown()
        }
        (400.., code) if !code.is_empty() => failure(
            ErrorKind::Invalid,
            &format!("it rejected the request to {attempt} in this bucket"),
        ),
        // A proxy may respond for a server that is restarting, so waiters must keep waiting.
        _ => failure(
            ErrorKind::Unavailable,
            "this response is not from a bucket. Check the endpoint",
        )
        .outcome_unknown(),
    }
}

fn missing_bucket_advice(Config { cloud, bucket, .. }: &Config) -> String {
    let command = match cloud {
        Cloud::Aws => "aws s3 mb s3://",
        Cloud::Google => "gcloud storage buckets create gs://",
        Cloud::Azure => "az storage container create --name ",
    };
    format!("the bucket {bucket} does not exist. Create it: {command}{bucket}")
}

/// The minimum permissions that cover every subcommand.
fn permission_advice(Config { cloud, bucket, folder, .. }: &Config) -> String {
    match cloud {
        Cloud::Aws => format!(
            "Attach this policy: \
             {{\"Version\":\"2012-10-17\",\"Statement\":[{{\"Effect\":\"Allow\",\"Action\":[\"s3:GetObject\",\"s3:PutObject\",\"s3:ListBucket\"],\"Resource\":[\"arn:aws:s3:::{bucket}\",\"arn:aws:s3:::{bucket}/{folder}*\"]}}]}}"
        ),
        Cloud::Google => format!("Grant them the role roles/storage.objectUser on gs://{bucket}"),
        Cloud::Azure => format!("Grant them the role Storage Blob Data Contributor on {bucket}"),
    }
}

/// The failure for a request that was never sent for lack of credentials. `None` means a timeout.
pub(super) fn from_credentials(error: Option<&object_store::Error>) -> Failure {
    let first = error.map(|error| error as &(dyn StdError + 'static));
    let mut causes = std::iter::successors(first, |error| (*error).source());
    match (causes.find_map(|cause| cause.downcast_ref()), error) {
        (Some(NoCredentials(failure)), _) => without_effect(failure.clone()),
        (None, None) => NoCredentials::late().0,
        (None, Some(_)) => {
            let detail =
                "no credentials: could not read a token file, or the response to its token";
            Failure::new(ErrorKind::Denied, detail)
        }
    }
}

/// The failure to report if the instance metadata service has never returned credentials.
pub(super) fn no_instance(cloud: Cloud, cause: Failure) -> Failure {
    let detail = "no credentials were found, including in the instance metadata";
    Failure::new(ErrorKind::Denied, format!("{detail}. To log in, {}", cloud.login_hint()))
        .because(NoCredentials(cause))
}
