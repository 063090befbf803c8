//! How the region and the endpoint are chosen. A table in another region has separate locks, so
//! no release may choose another region for a row. No test here sends a request.

use std::fs;
use std::time::Duration;

use leasehold_s3::{Access, AwsClient};
use leasehold_store::credentials::Authenticator;
use leasehold_store::url::StoreUrl;

/// Each row has a URL, variables, the config file, the credentials file, and the expected region
/// and host or the start of the error. `;;` is a line break, and `~` abbreviates `.amazonaws.com`.
const CASES: &str = "
dynamodb://t | | | | no AWS region
s3://b | | | | us-east-1 s3.us-east-1~
dynamodb://t?region=url | AWS_REGION=env | [default];;region=file | | url dynamodb.url~
dynamodb://t | AWS_REGION=env AWS_DEFAULT_REGION=old | [default];;region=file | | env dynamodb.env~
dynamodb://t | AWS_REGION= AWS_DEFAULT_REGION=old | [default];;region=file | | old dynamodb.old~
dynamodb://t | | [default];;region=file | | file dynamodb.file~
dynamodb://t | | [default];;region=file | [default];;region=keys | keys dynamodb.keys~
dynamodb://t | | [default];;region=file | [default];;region= | no AWS region
dynamodb://t | | [default];;  REGION = file;;  output = json | | file dynamodb.file~
dynamodb://t | | [profile default];;region=a;;[default];;region=b | | b dynamodb.b~
dynamodb://t | | [default];;region = a # comment | | AWS_REGION or the profile's region must
dynamodb://id:secret@t | | [default];;region=file | | no AWS region
dynamodb://id:secret@t | AWS_DEFAULT_REGION=old | | | old dynamodb.old~
dynamodb://t | AWS_PROFILE=p | [default];;region=a;;[profile p];;region=b | | b dynamodb.b~
dynamodb://t | AWS_PROFILE=p | [p];;region=b | | b dynamodb.b~
dynamodb://t | AWS_PROFILE=p | | [profile p];;region=b | b dynamodb.b~
dynamodb://t | AWS_PROFILE=p | [default];;region=a;;[profile p] | | no AWS region
dynamodb://t | AWS_DEFAULT_PROFILE=p | [default];;region=a;;[profile p];;region=b | | a dynamodb.a~
dynamodb://t | | [default];;source_profile=p;;[profile p];;region=b | | no AWS region
dynamodb://t | | [default];;sso_region=b | | no AWS region
dynamodb://t | | [default];;region=a;;s3 =;;  region=b;;  endpoint_url=h | | a dynamodb.a~
dynamodb://t | | [default];;s3api =;;  region=b;;endpoint_url=h | | us-east-1 h
s3://b | | [default];;region=a;;s3 =;;  region=b;;  endpoint_url=h | | b h
s3://b | | [default];;s3 =;;  region=b;;region=a | | a s3.a~
dynamodb://t?endpoint=url | AWS_ENDPOINT_URL_DYNAMODB=own | | | us-east-1 url
dynamodb://t | AWS_ENDPOINT_URL_DYNAMODB=own AWS_ENDPOINT_URL=all | | | us-east-1 own
dynamodb://t | AWS_ENDPOINT_URL_S3=s3 AWS_ENDPOINT_URL=all | [default];;endpoint_url=h | | us-east-1 all
s3://b | AWS_ENDPOINT_URL_S3=own AWS_ENDPOINT_URL=all | | | us-east-1 own
dynamodb://t | AWS_ENDPOINT_URL=all AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=true | | | us-east-1 all
dynamodb://t | | [default];;services=x | | a profile's `services` section is not supported
dynamodb://t?endpoint=url | | [default];;services=x | | us-east-1 url
dynamodb://t?endpoint=dynamodb.host.amazonaws.com | AWS_REGION=env | | | host dynamodb.host~
dynamodb://t?region=url | AWS_ENDPOINT_URL=dynamodb.host.amazonaws.com | | | url dynamodb.host~
s3://b?endpoint=a.r2.cloudflarestorage.com | AWS_REGION=env | | | auto a.r2.cloudflarestorage.com
dynamodb://t?region=us-east-1 | AWS_USE_FIPS_ENDPOINT=True | | | us-east-1 dynamodb-fips.us-east-1~
dynamodb://t?region=us-east-1 | | [default];;use_fips_endpoint=true | | us-east-1 dynamodb-fips.us-east-1~
dynamodb://t?region=us-east-1 | AWS_USE_FIPS_ENDPOINT=0 | [default];;use_fips_endpoint=true | | us-east-1 dynamodb.us-east-1~
dynamodb://t?region=eu-west-1 | AWS_USE_FIPS_ENDPOINT=true | | | eu-west-1 dynamodb.eu-west-1~
dynamodb://t?region=us-gov-west-1 | AWS_USE_FIPS_ENDPOINT=true | | | us-gov-west-1 dynamodb.us-gov-west-1~
dynamodb://t?endpoint=url | AWS_USE_FIPS_ENDPOINT=true | | | us-east-1 url
dynamodb://t?region=us-east-1 | AWS_USE_DUALSTACK_ENDPOINT=true | | | us-east-1 dynamodb.us-east-1.api.aws
dynamodb://t?region=us-east-1 | | [default];;s3 =;;  use_dualstack_endpoint=true | | us-east-1 dynamodb.us-east-1~
s3://b | | [default];;s3 =;;  use_dualstack_endpoint=true | | us-east-1 s3.dualstack.us-east-1~
s3://b | AWS_USE_FIPS_ENDPOINT=true AWS_USE_DUALSTACK_ENDPOINT=true | | | us-east-1 s3-fips.dualstack.us-east-1~
dynamodb://t?region=cn-north-1 | | | | cn-north-1 dynamodb.cn-north-1~.cn
";

#[test]
fn the_region_and_the_endpoint_follow_the_table() {
    let home = tempfile::tempdir().unwrap();
    fs::create_dir(home.path().join(".aws")).unwrap();
    for row in CASES.trim().lines() {
        let cells: Vec<_> = row.split('|').map(str::trim).collect();
        let [url, variables, config, credentials, expected] = cells[..] else { panic!("{row}") };
        for (name, text) in [(".aws/config", config), (".aws/credentials", credentials)] {
            fs::write(home.path().join(name), text.replace(";;", "\n")).unwrap();
        }
        let fixed = [
            ("HOME", home.path().to_str().unwrap()),
            ("AWS_ACCESS_KEY_ID", "dummy"),
            ("AWS_SECRET_ACCESS_KEY", "dummy"),
            ("AWS_EC2_METADATA_DISABLED", "true"),
        ];
        let variables = variables.split(' ').filter_map(|it| it.split_once('=')).chain(fixed);
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let url = StoreUrl::parse(url).unwrap();
        let service = if url.scheme == "s3" { "s3" } else { "dynamodb" };
        let mut options = url.options(&["region", "endpoint", "ca", "password_file"]).unwrap();
        let login = Authenticator::of_user(&url, &mut options, None).unwrap();
        let access = Access::read(login, &mut options).unwrap();
        let client = AwsClient::new(service, access, Duration::from_secs(1), variables);
        match client.region() {
            Ok(region) => {
                let found = format!("{region} {}", client.server().unwrap().0.name);
                assert_eq!(found, expected.replace('~', ".amazonaws.com"), "{row}");
            }
            Err(failure) => assert!(failure.detail.starts_with(expected), "{row}: {failure}"),
        }
    }
}
