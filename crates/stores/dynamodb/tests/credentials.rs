//! The sources of credentials, the region and the endpoint. The relay also plays STS.

use std::fs;

use leasehold::{ErrorKind, Key};
use leasehold_register::Register as _;

use crate::relay::{Fault, Relay, Request, SECRET, error, table};

const NO_METADATA: (&str, &str) = ("AWS_EC2_METADATA_DISABLED", "true");
const TOKEN: &str = "HUSH42/session+token==";

/// Reads a key. Returns the request that DynamoDB received, or the error.
async fn read(relay: &Relay, variables: &[(&str, &str)]) -> Result<Request, String> {
    match table("dynamodb://locks?timeout=30s", variables).read(&Key::new("é\"").unwrap()).await {
        Ok(_) => Ok(relay.take_log().pop().unwrap().0),
        Err(failure) => {
            assert_eq!(failure.kind, ErrorKind::Denied, "{failure}");
            let said = format!("{:?}", failure.into_error("read"));
            assert!(!said.contains(SECRET), "{said}");
            Err(said)
        }
    }
}

#[track_caller]
fn assert_signed(request: &Request, key: &str, region: &str, token: Option<&str>) {
    let scope = request.http.authorization("Credential");
    assert!(scope.ends_with(&format!("/{region}/dynamodb/aws4_request")), "{scope}");
    assert_eq!(request.access_key(), key);
    assert_eq!(request.http.headers.get("x-amz-security-token").map(String::as_str), token);
}

#[tokio::test]
async fn the_environment_of_lambda_signs_requests() {
    let relay = Relay::start().await;
    let endpoint = relay.endpoint();
    let mut variables = [
        ("AWS_SECRET_ACCESS_KEY", SECRET),
        ("AWS_ACCESS_KEY_ID", "lambda"),
        ("AWS_SESSION_TOKEN", TOKEN),
        ("AWS_REGION", "eu-north-1"),
        ("AWS_ENDPOINT_URL_DYNAMODB", &endpoint),
        ("AWS_ENDPOINT_URL", "http://127.0.0.1:1"),
        ("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:1"),
        NO_METADATA,
    ];
    assert_signed(&read(&relay, &variables).await.unwrap(), "lambda", "eu-north-1", Some(TOKEN));
    variables[0].1 = "HUSH42 is wrong";
    let said = read(&relay, &variables).await.unwrap_err();
    assert!(said.contains("invalid or expired. To log in, set AWS_ACCESS_KEY_ID"), "{said}");
}

/// The credentials of a process can expire while it is frozen.
#[tokio::test]
async fn expired_credentials_are_replaced_without_an_error() {
    let (relay, mut keys) = (Relay::start().await, ["old", "new"].into_iter());
    relay.script(move |request| match request.operation.as_str() {
        "" => Some(role(keys.next().unwrap_or("new"))),
        _ if request.access_key() == "old" => Some(error(400, "ExpiredTokenException", "")),
        _ => None,
    });
    let (endpoint, token) = (relay.endpoint(), tempfile::NamedTempFile::new().unwrap());
    fs::write(&token, SECRET).unwrap();
    let variables = [
        ("AWS_ENDPOINT_URL", &*endpoint),
        ("AWS_ENDPOINT_URL_STS", &format!("{endpoint}/sts")),
        ("AWS_WEB_IDENTITY_TOKEN_FILE", token.path().to_str().unwrap()),
        ("AWS_ROLE_ARN", "arn:aws:iam::1:role/locks"),
        NO_METADATA,
    ];
    assert_signed(&read(&relay, &variables).await.unwrap(), "new", "us-east-1", Some(TOKEN));
}

fn role(key: &str) -> Fault {
    const ACTION: &str = "AssumeRoleWithWebIdentity";
    let body = format!(
        "<{ACTION}Response><{ACTION}Result><Credentials><AccessKeyId>{key}</AccessKeyId>\
         <SecretAccessKey>{SECRET}</SecretAccessKey><SessionToken>{TOKEN}</SessionToken>\
         <Expiration>2200-01-01T00:00:00Z</Expiration></Credentials></{ACTION}Result>\
         </{ACTION}Response>"
    );
    Fault::Reply(200, body)
}

#[tokio::test]
async fn an_expired_signature_is_renewed_or_blames_the_clock() {
    let (relay, key) = (Relay::start().await, Key::new("k").unwrap());
    let expired = error(400, "InvalidSignatureException", "Signature expired: 20270102T000000Z");
    let mut once = Some(expired.clone());
    relay.script(move |_| once.take());
    relay.table("locks", "app").read(&key).await.unwrap();
    relay.script(move |_| Some(expired.clone()));
    let failure = relay.table("locks", "app").read(&key).await.unwrap_err();
    assert!(failure.detail.contains("this machine's clock is too far off"), "{failure}");
}

#[tokio::test]
async fn a_handle_takes_new_keys_but_never_a_new_endpoint() {
    let (relay, key) = (Relay::start().await, Key::new("k").unwrap());
    let file = tempfile::NamedTempFile::new().unwrap();
    let write = |id: &str, endpoint: &str| {
        let keys = format!("aws_access_key_id = {id}\naws_secret_access_key = {SECRET}");
        let place = format!("region = sa-east-1\nendpoint_url = {endpoint}");
        fs::write(&file, format!("[default]\n{keys}\n{place}")).unwrap();
    };
    write("old", &relay.endpoint());
    let variables = [("AWS_CONFIG_FILE", file.path().to_str().unwrap()), NO_METADATA];
    let table = table("dynamodb://locks?timeout=30s", &variables);
    table.read(&key).await.unwrap();
    relay.script(|it| {
        (it.access_key() == "old").then(|| error(400, "UnrecognizedClientException", ""))
    });
    write("theirs", "http://127.0.0.1:1");
    let failure = table.read(&key).await.unwrap_err();
    assert!(failure.detail.contains("a different endpoint"), "{failure}");
    write("new", &relay.endpoint());
    table.read(&key).await.unwrap();
    assert_signed(&relay.take_log().pop().unwrap().0, "new", "sa-east-1", None);
}

#[tokio::test]
async fn only_settings_nested_under_s3_are_ignored() {
    let (relay, config) = (Relay::start().await, tempfile::NamedTempFile::new().unwrap());
    let profile = format!(
        "[default]\ncli_pager =\n  endpoint_url = {}\nregion = eu-north-1\ns3 = # local\n  region = us-west-2\n  \
         endpoint_url = http://127.0.0.1:1\naws_access_key_id = app\naws_secret_access_key = {SECRET}\n",
        relay.endpoint()
    );
    fs::write(&config, profile).unwrap();
    let variables = [("AWS_CONFIG_FILE", config.path().to_str().unwrap()), NO_METADATA];
    assert_signed(&read(&relay, &variables).await.unwrap(), "app", "eu-north-1", None);
}
