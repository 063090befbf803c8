//! Parses DynamoDB URLs and their options.

use std::time::Duration;

use leasehold_register::{read_skew, read_timeout};
use leasehold_s3::Access;
use leasehold_store::credentials::Authenticator;
use leasehold_store::error::Result;
use leasehold_store::url::{StoreUrl, invalid};

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(5);
/// AWS publishes no skew bound for the `Date` header, so this matches the S3 default.
const DEFAULT_SKEW: Duration = Duration::from_secs(5);

pub(crate) const OPTIONS: &[&str] =
    &["region", "endpoint", "skew", "timeout", "ca", "password_file"];

pub(crate) struct Config {
    pub(crate) table: String,
    pub(crate) access: Access,
    pub(crate) timeout: Duration,
    pub(crate) skew: Duration,
}

impl Config {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let url = StoreUrl::parse(text)?;
        if url.scheme != "dynamodb" {
            return Err(invalid("a DynamoDB URL must start with dynamodb://"));
        }
        let mut options = url.options(OPTIONS)?;
        let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "_-.".contains(letter);
        if !(3..=255).contains(&url.hosts.len()) || !url.hosts.chars().all(is_allowed) {
            return Err(invalid(
                "expected a table name of 3 to 255 letters, digits, `_`, `-` or `.`, not a host or \
                 an ARN. Write dynamodb://TABLE?region=REGION, or add ?endpoint=http://HOST:PORT \
                 for an emulator",
            ));
        }
        if !matches!(url.path.as_str(), "" | "/") {
            return Err(invalid(
                "a DynamoDB URL has no path. Write dynamodb://TABLE, and add ?prefix=NAME/ to \
                 share the table between applications",
            ));
        }
        let login = Authenticator::of_user(&url, &mut options, None)?;
        Ok(Self {
            table: url.hosts.to_owned(),
            access: Access::read(login, &mut options)?,
            timeout: read_timeout(&mut options, DEFAULT_TIMEOUT)?,
            skew: read_skew(&mut options, DEFAULT_SKEW)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use leasehold_store::ErrorKind;

    use crate::Table;

    /// Tables with the same name in two regions are different stores.
    #[test]
    fn a_url_is_shown_with_its_location_and_no_secret() {
        for (url, shown) in [
            ("dynamodb://locks", "dynamodb://locks"),
            ("dynamodb://My_app.locks-1/?skew=0s", "dynamodb://My_app.locks-1"),
            ("dynamodb://id:se%2Fcret@locks?region=eu-west-1", "dynamodb://locks?region=eu-west-1"),
            (
                "dynamodb://locks?endpoint=h:8000/&region=local",
                "dynamodb://locks?region=local&endpoint=https://h:8000",
            ),
        ] {
            assert_eq!(Table::new(url).unwrap().to_string(), shown);
            assert_eq!(Table::new(shown).unwrap().to_string(), shown);
        }
    }

    #[test]
    fn an_invalid_url_is_explained_and_not_repeated() {
        for (url, says) in [
            ("dynamodb://", "a table name"),
            ("dynamodb://ab", "a table name"),
            ("dynamodb://localhost:8000/SECRET", "?endpoint="),
            ("dynamodb://arn:aws:dynamodb:eu-west-1:1:table/SECRET", "not a host or an ARN"),
            ("dynamodb://locks/SECRET", "?prefix="),
            ("dynamodb://id:SEC/RET@locks", "percent-encode"),
            ("dynamodb://SECRET@locks", "no password"),
            ("dynamodb://locks?style=SECRET", "is unknown"),
            ("dynamodb://locks?region=a.SECRET/", "`region` must be"),
            ("dynamodb://locks?endpoint=ftp://SECRET", "`endpoint` must be"),
            ("s3://SECRET", "must start with dynamodb://"),
        ] {
            let error = Table::new(url).unwrap_err();
            let said = format!("{error:?}");
            assert_eq!(error.kind(), ErrorKind::Invalid, "{url}");
            assert!(said.contains(says) && !said.contains("SEC"), "{url}: {said}");
        }
    }
}
