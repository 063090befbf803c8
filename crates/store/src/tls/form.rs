//! Detects certificate and key formats that rustls cannot use, and explains how to convert them.
//! The advice never includes a file's contents.

/// Returns conversion advice if the file uses a container or encoding that no driver can read.
#[must_use]
pub fn conversion(bytes: &[u8]) -> Option<&'static str> {
    let has = |text: &str| contains(bytes, text.as_bytes());
    let is_base64 = |byte: &u8| byte.is_ascii_alphanumeric() || b"+/= \t\n".contains(byte);
    // An ASN.1 sequence starts with its length, followed by a version or an OID.
    let first = match bytes {
        [0x30, length @ 0x80..=0x84, rest @ ..] => rest.get(usize::from(length - 0x80)..),
        _ => None,
    };
    Some(match first {
        Some([0x02, 0x01, 0x03, ..]) => {
            "it is in PKCS#12 format. Extract its certificates and key as PEM with `openssl \
             pkcs12 -in FILE -nodes`"
        }
        Some([0x06, 0x09, ..]) => {
            "it is in PKCS#7 format. Convert it with `openssl pkcs7 -inform der -in FILE \
             -print_certs`"
        }
        _ if has("-----BEGIN CERTIFICATE-----") || has("PRIVATE KEY-----") => return None,
        _ if has("-----BEGIN PKCS7-----") => {
            "it is in PKCS#7 format. Convert it with `openssl pkcs7 -in FILE -print_certs`"
        }
        _ if bytes.starts_with(&[0xfe, 0xed, 0xfe, 0xed]) => {
            "it is a Java keystore. Convert it to PKCS#12 with `keytool -importkeystore \
             -deststoretype pkcs12`, and then to PEM with `openssl pkcs12 -nodes`"
        }
        _ if bytes.len() < 60 || !bytes.iter().all(is_base64) => return None,
        // This is `-----BEGIN` in base64, as a Kubernetes secret shows it.
        _ if bytes.trim_ascii_start().starts_with(b"LS0tLS1CRUdJT") => {
            "it is base64-encoded PEM. Decode it with `base64 -d FILE`"
        }
        _ => {
            "it is base64 without the -----BEGIN and -----END lines. Decode it with `base64 -d \
             FILE`, and convert the result with `openssl x509 -inform der` or `openssl pkey \
             -inform der`"
        }
    })
}

/// Returns advice if any of these certificates or keys uses explicit elliptic curve parameters.
pub fn explicit_curve<'a>(items: impl IntoIterator<Item = &'a [u8]>) -> Option<&'static str> {
    /// The `prime-field` OID from RFC 3279.
    const PRIME_FIELD: [u8; 9] = [0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x01, 0x01];
    items.into_iter().any(|der| contains(der, &PRIME_FIELD)).then_some(
        "the elliptic curve uses explicit parameters instead of a name. Convert the key with \
         `openssl ec -param_enc named_curve`, and reissue the certificate",
    )
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}
