//! Keys from variables and files. Temporary AWS credentials are tested in `roles.rs`.

use std::fs;

use leasehold::{ErrorKind, Key};
use leasehold_register::Register as _;

use crate::mock::{AWS, AZURE, GOOGLE, Mock, Request, SECRET, bucket, error, refusal};

/// Reads a key. Returns the request that the bucket got, or the refusal.
async fn read(mock: &Mock, scheme: &str, variables: &[(&str, &str)]) -> Result<Request, String> {
    match mock.bucket(scheme, variables).read(&Key::new("k").unwrap()).await {
        Ok(_) => Ok(mock.requests().pop().unwrap()),
        Err(failure) => {
            assert_eq!(failure.kind, ErrorKind::Denied, "{failure}");
            let error = failure.into_error("read");
            assert!(!format!("{error:?} {error:#?}").contains(SECRET), "{error:#?}");
            Err(format!("{error:?}"))
        }
    }
}

fn is_signed(request: &Request, key: &str, region: &str) -> bool {
    let signature = request.header("authorization").unwrap();
    signature.contains(&format!("={key}/")) && signature.contains(&format!("/{region}/s3/"))
}

#[tokio::test]
async fn variables_go_before_a_profile() {
    let (mock, home) = (Mock::start().await, tempfile::tempdir().unwrap());
    fs::create_dir(home.path().join(".aws")).unwrap();
    let config = "[default]\nregion = eu-west-1\n";
    let keys = "[default]\naws_access_key_id=usual\naws_secret_access_key= HUSH42\n\
                [ci]\n# a comment\naws_access_key_id = ci\naws_secret_access_key = HUSH42\n\
                aws_session_token = HUSH42==\n";
    fs::write(home.path().join(".aws/config"), config).unwrap();
    fs::write(home.path().join(".aws/credentials"), keys).unwrap();
    let home = [("HOME", home.path().to_str().unwrap()), ("AWS_EC2_METADATA_DISABLED", "true")];
    let with = async |more: &[(&str, &str)]| read(&mock, "s3", &[&home, more].concat()).await;
    assert!(is_signed(&with(&[]).await.unwrap(), "usual", "eu-west-1"));
    assert!(is_signed(&with(AWS).await.unwrap(), "dummy", "eu-west-1"));
    let request = with(&[("AWS_PROFILE", "ci"), ("AWS_REGION", "auto")]).await.unwrap();
    assert!(is_signed(&request, "ci", "auto"));
    assert_eq!(request.header("x-amz-security-token"), Some("HUSH42=="));
    for (variables, says) in [
        (&[("AWS_PROFILE", "nosuch")][..], "AWS_PROFILE does not match any profile"),
        (&AWS[1..], "set both"),
        (&[AWS[0], AWS[1], ("AWS_SESSION_TOKEN", "HUSH42\nx")], "line break"),
    ] {
        let said = with(variables).await.unwrap_err();
        assert!(said.contains(says), "{said}");
    }
    assert!(mock.requests().is_empty());
}

#[tokio::test]
async fn a_handle_takes_new_keys_and_never_a_new_endpoint() {
    let (own, other, key) = (Mock::start().await, Mock::start().await, Key::new("k").unwrap());
    let file = tempfile::NamedTempFile::new().unwrap();
    let write = |id: &str, at: &Mock| {
        let keys = format!("aws_access_key_id = {id}\naws_secret_access_key = {SECRET}");
        fs::write(&file, format!("[default]\n{keys}\nendpoint_url = {}", at.endpoint)).unwrap();
    };
    write("old", &own);
    let variables =
        [("AWS_CONFIG_FILE", file.path().to_str().unwrap()), ("AWS_EC2_METADATA_DISABLED", "true")];
    let bucket = bucket("s3://b?timeout=30s", &variables);
    bucket.read(&key).await.unwrap();
    own.script(|it| is_signed(it, "old", "us-east-1").then(|| error(403, "InvalidAccessKeyId")));
    write("theirs", &other);
    for _ in 0..2 {
        let failure = bucket.read(&key).await.unwrap_err();
        assert!(failure.detail.contains("a different endpoint"), "{failure}");
    }
    assert!(other.requests().is_empty());
    write("new", &own);
    bucket.read(&key).await.unwrap();
}

#[tokio::test]
async fn a_refusal_names_the_right_and_no_secret() {
    let mock = Mock::start().await;
    // S3 repeats the signed request in some refusals, and the URL has the signature of Azure.
    mock.script(|request| {
        let echo = format!("{request:?}");
        let (status, headers, body) = refusal(403, "AccessDenied", &echo);
        Some((status, headers, body + &echo))
    });
    let string = "AccountName=me;SharedAccessSignature=sv=1&sig=HUSH42";
    for (scheme, variables, says) in [
        ("s3", &[AWS[0], AWS[1], ("AWS_SESSION_TOKEN", SECRET)][..], "s3:GetObject"),
        ("gs", GOOGLE, "roles/storage.objectUser"),
        ("az", AZURE, "Storage Blob Data Contributor"),
        ("az", &[("AZURE_STORAGE_CONNECTION_STRING", string)], "Storage Blob Data Contributor"),
        ("az", &[AZURE[0], ("AZURE_STORAGE_KEY", "HUSH42!")], "A key must be base64"),
        ("gs", &[("GOOGLE_SERVICE_ACCOUNT_KEY", "\"HUSH42\"")], "of type service_account"),
    ] {
        let said = read(&mock, scheme, variables).await.unwrap_err();
        assert!(said.contains(says), "{said}");
    }
    assert!(mock.requests().pop().unwrap().path.contains("sig=HUSH42"));
}
