//! Converts the columns of a result to the types of the store. A row is a tuple in the order of its `SELECT`.

use protocol::{DeviceId, FileId, InviteId, RoomId, UserId, WriterId};

use crate::{StoreError, traits::enum_names::NamedEnum};

/// A column, or a tuple of columns.
pub(super) trait Decode: Sized {
    /// The type that the driver reads. It checks this against the table.
    type Stored;

    /// # Errors
    /// [`StoreError::Corrupt`] if the stored value is none of this type.
    fn decode(stored: Self::Stored) -> Result<Self, StoreError>;
}

/// The inverse of [`super::codec::int`].
impl Decode for u64 {
    type Stored = i64;

    fn decode(number: i64) -> Result<Self, StoreError> {
        Ok(number.cast_unsigned())
    }
}

/// A nonce.
impl Decode for u128 {
    type Stored = Vec<u8>;

    fn decode(blob: Vec<u8>) -> Result<Self, StoreError> {
        let bytes =
            blob.try_into().map_err(|_| StoreError::Corrupt("an id does not have 16 bytes".to_owned()))?;
        Ok(Self::from_be_bytes(bytes))
    }
}

/// A hash.
impl Decode for [u8; 32] {
    type Stored = Vec<u8>;

    fn decode(blob: Vec<u8>) -> Result<Self, StoreError> {
        blob.try_into().map_err(|_| StoreError::Corrupt("a hash does not have 32 bytes".to_owned()))
    }
}

impl<T: NamedEnum> Decode for T {
    type Stored = String;

    fn decode(name: String) -> Result<Self, StoreError> {
        Self::from_name(&name)
    }
}

impl<T: Decode> Decode for Option<T> {
    type Stored = Option<T::Stored>;

    fn decode(stored: Self::Stored) -> Result<Self, StoreError> {
        stored.map(T::decode).transpose()
    }
}

/// Implements [`Decode`] for types that the driver reads itself.
macro_rules! decode_as_stored {
    ($($name:ty),+) => {$(
        impl Decode for $name {
            type Stored = Self;

            fn decode(stored: Self) -> Result<Self, StoreError> {
                Ok(stored)
            }
        }
    )+};
}

decode_as_stored!(bool, i32, i64, String, Vec<u8>);

/// Implements [`Decode`] for ids.
macro_rules! decode_ids {
    ($($name:ty),+) => {$(
        impl Decode for $name {
            type Stored = Vec<u8>;

            fn decode(blob: Vec<u8>) -> Result<Self, StoreError> {
                u128::decode(blob).map(Self::from_u128)
            }
        }
    )+};
}

decode_ids!(DeviceId, FileId, InviteId, RoomId, UserId, WriterId);

/// Implements [`Decode`] for the tuple of these columns, and for all shorter tuples.
macro_rules! decode_tuples {
    () => {};
    ($first:ident: $First:ident $(, $column:ident: $Column:ident)*) => {
        impl<$First: Decode, $($Column: Decode),*> Decode for ($First, $($Column),*) {
            type Stored = ($First::Stored, $($Column::Stored),*);

            fn decode(($first, $($column),*): Self::Stored) -> Result<Self, StoreError> {
                Ok(($First::decode($first)?, $($Column::decode($column)?),*))
            }
        }

        decode_tuples!($($column: $Column),*);
    };
}

decode_tuples!(a: A, b: B, c: C, d: D, e: E, f: F, g: G, h: H, i: I, j: J, k: K, l: L, m: M, n: N, o: O, p: P);
