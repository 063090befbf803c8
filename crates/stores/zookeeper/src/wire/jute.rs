//! Jute, ZooKeeper's serialization format: big-endian numbers and length-prefixed byte strings.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Malformed;

#[derive(Debug)]
pub(super) struct FrameWriter(Vec<u8>);

impl FrameWriter {
    pub(super) fn new() -> Self {
        Self(vec![0; 4])
    }

    pub(super) fn int(&mut self, number: i32) -> &mut Self {
        self.0.extend(number.to_be_bytes());
        self
    }

    pub(super) fn long(&mut self, number: i64) -> &mut Self {
        self.0.extend(number.to_be_bytes());
        self
    }

    pub(super) fn bool(&mut self, truth: bool) -> &mut Self {
        self.0.push(u8::from(truth));
        self
    }

    /// Writes a length-prefixed byte string. The limits on keys and notes keep its length in an
    /// `i32`.
    pub(super) fn bytes(&mut self, bytes: &[u8]) -> &mut Self {
        self.int(i32::try_from(bytes.len()).unwrap_or(i32::MAX));
        self.0.extend(bytes);
        self
    }

    pub(super) fn text(&mut self, text: &str) -> &mut Self {
        self.bytes(text.as_bytes())
    }

    pub(super) fn finish(self) -> Vec<u8> {
        let mut frame = self.0;
        let length = u32::try_from(frame.len() - 4).unwrap_or(u32::MAX);
        frame[..4].copy_from_slice(&length.to_be_bytes());
        frame
    }
}

/// Reads a frame's contents, after its length prefix.
#[derive(Debug)]
pub(super) struct FrameReader<'a>(&'a [u8]);

impl<'a> FrameReader<'a> {
    pub(super) const fn new(body: &'a [u8]) -> Self {
        Self(body)
    }

    fn take(&mut self, count: usize) -> Result<&'a [u8], Malformed> {
        let (taken, rest) = self.0.split_at_checked(count).ok_or(Malformed)?;
        self.0 = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Malformed> {
        self.take(N)?.try_into().map_err(|_| Malformed)
    }

    pub(super) fn int(&mut self) -> Result<i32, Malformed> {
        self.array().map(i32::from_be_bytes)
    }

    pub(super) fn bool(&mut self) -> Result<bool, Malformed> {
        self.array().map(|[byte]| byte != 0)
    }

    pub(super) fn long(&mut self) -> Result<i64, Malformed> {
        self.array().map(i64::from_be_bytes)
    }

    /// Reads a byte string. Null, which has length -1, is treated as empty.
    pub(super) fn bytes(&mut self) -> Result<&'a [u8], Malformed> {
        match usize::try_from(self.int()?) {
            Ok(length) => self.take(length),
            Err(_) => Ok(&[]),
        }
    }

    pub(super) fn text(&mut self) -> Result<&'a str, Malformed> {
        std::str::from_utf8(self.bytes()?).map_err(|_| Malformed)
    }

    pub(super) fn texts(&mut self) -> Result<Vec<String>, Malformed> {
        let count = usize::try_from(self.int()?).unwrap_or(0);
        // Each string takes at least four bytes, which bounds the allocation if the count is wrong.
        let mut texts = Vec::with_capacity(count.min(self.0.len() / 4));
        for _ in 0..count {
            texts.push(self.text()?.to_owned());
        }
        Ok(texts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read() {
        let mut writer = FrameWriter::new();
        writer.int(-7).long(i64::MIN).bool(true).text("鍵").bytes(&[0, 255]);
        let frame = writer.finish();
        assert_eq!(
            usize::try_from(u32::from_be_bytes(frame[..4].try_into().unwrap())),
            Ok(frame.len() - 4)
        );
        let mut reader = FrameReader::new(&frame[4..]);
        assert_eq!(reader.int(), Ok(-7));
        assert_eq!(reader.long(), Ok(i64::MIN));
        assert_eq!(reader.take(1), Ok(&[1][..]));
        assert_eq!(reader.text(), Ok("鍵"));
        assert_eq!(reader.bytes(), Ok(&[0, 255][..]));
        assert_eq!(reader.int(), Err(Malformed));
    }

    #[test]
    fn garbage_is_refused_and_costs_no_memory() {
        let huge = i32::MAX.to_be_bytes();
        assert_eq!(FrameReader::new(&huge).bytes(), Err(Malformed));
        assert_eq!(FrameReader::new(&huge).texts(), Err(Malformed));
        assert_eq!(FrameReader::new(&[0, 0, 0, 1, 255]).text(), Err(Malformed));
        assert_eq!(FrameReader::new(&(-1_i32).to_be_bytes()).bytes(), Ok(&[][..]));
    }
}
