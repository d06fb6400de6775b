//! Which parts make up an upload. Pure.
//!
//! Each connection writes parts of its own, so the parts of a connection that has not noticed its end may overlap those of the next.
//! All of them are bytes of the same file, so it does not matter which of two overlapping parts is used.

/// A stored piece of an upload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Part {
    /// Position of its first byte in the upload.
    pub(crate) offset: u64,
    /// Its bytes.
    pub(crate) length: u64,
}

/// Bytes of a part that continue the upload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Piece {
    pub(crate) part: Part,
    /// Bytes at the beginning of the part that earlier pieces have.
    pub(crate) skip: u64,
}

impl Part {
    pub(crate) fn name(self) -> String {
        format!("{:012x}-{:x}", self.offset, self.length)
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        let (offset, length) = name.split_once('-')?;
        let part = Self {
            offset: u64::from_str_radix(offset, 16).ok()?,
            length: u64::from_str_radix(length, 16).ok()?,
        };
        (part.name() == name).then_some(part)
    }

    const fn end(self) -> u64 {
        self.offset + self.length
    }
}

/// The pieces that follow each other without a hole from the beginning, with as few parts as possible.
pub(crate) fn sequence(mut parts: Vec<Part>) -> Vec<Piece> {
    parts.sort_unstable();
    let mut parts = parts.into_iter().peekable();
    let mut pieces = Vec::new();
    let mut reached = 0;
    loop {
        let mut longest: Option<Part> = None;
        while let Some(part) = parts.next_if(|part| part.offset <= reached) {
            longest = longest.filter(|longest| longest.end() >= part.end()).or(Some(part));
        }
        let Some(part) = longest.filter(|part| part.end() > reached) else { return pieces };
        pieces.push(Piece { part, skip: reached - part.offset });
        reached = part.end();
    }
}

/// Bytes from the beginning to the first hole.
pub(crate) fn length(pieces: &[Piece]) -> u64 {
    pieces.last().map_or(0, |piece| piece.part.end())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sequence_of(parts: &[(u64, u64)]) -> (Vec<(u64, u64, u64)>, u64) {
        let pieces = sequence(parts.iter().map(|&(offset, length)| Part { offset, length }).collect());
        let length = length(&pieces);
        (pieces.iter().map(|piece| (piece.part.offset, piece.part.length, piece.skip)).collect(), length)
    }

    #[test]
    fn parts_of_one_connection_follow_each_other() {
        assert_eq!(sequence_of(&[(8, 8), (0, 8), (16, 3)]), (vec![(0, 8, 0), (8, 8, 0), (16, 3, 0)], 19));
    }

    #[test]
    fn nothing_after_a_hole_counts() {
        assert_eq!(sequence_of(&[(0, 8), (9, 8)]), (vec![(0, 8, 0)], 8));
        assert_eq!(sequence_of(&[(1, 8)]), (vec![], 0));
        assert_eq!(sequence_of(&[]), (vec![], 0));
    }

    #[test]
    fn parts_of_two_connections_overlap() {
        let parts = [(0, 8), (8, 5), (8, 8), (13, 8), (10, 2), (21, 1)];
        assert_eq!(sequence_of(&parts), (vec![(0, 8, 0), (8, 8, 0), (13, 8, 3), (21, 1, 0)], 22));
    }

    #[test]
    fn a_part_is_read_back_from_its_name_and_from_nothing_else() {
        let part = Part { offset: 8 << 20, length: 12_345 };
        assert_eq!(Part::parse(&part.name()), Some(part));
        for other in ["finished", "new-0", "000000800000-", "800000-3039", "000000800000-03039"] {
            assert_eq!(Part::parse(other), None, "{other}");
        }
    }
}
