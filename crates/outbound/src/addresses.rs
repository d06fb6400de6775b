//! Which IP addresses are public, by the registries of special-purpose addresses that IANA keeps (RFC 6890). `std` has the same
//! as `IpAddr::is_global`, which is unstable.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// IPv4 networks that are not public: first address and length of the prefix.
const SPECIAL_V4: [([u8; 4], u32); 15] = [
    ([0, 0, 0, 0], 8),       // this network
    ([10, 0, 0, 0], 8),      // private
    ([100, 64, 0, 0], 10),   // shared by the customers of a provider
    ([127, 0, 0, 0], 8),     // loopback
    ([169, 254, 0, 0], 16),  // link-local, and the metadata of cloud providers
    ([172, 16, 0, 0], 12),   // private
    ([192, 0, 0, 0], 24),    // protocol assignments
    ([192, 0, 2, 0], 24),    // documentation
    ([192, 88, 99, 0], 24),  // relays from IPv6 to IPv4
    ([192, 168, 0, 0], 16),  // private
    ([198, 18, 0, 0], 15),   // benchmarks
    ([198, 51, 100, 0], 24), // documentation
    ([203, 0, 113, 0], 24),  // documentation
    ([224, 0, 0, 0], 4),     // multicast
    ([240, 0, 0, 0], 4),     // reserved, and broadcast
];

/// The only IPv6 network with public addresses, and the parts of it that are not.
const GLOBAL_V6: ([u16; 2], u32) = ([0x2000, 0], 3);
const SPECIAL_V6: [([u16; 2], u32); 4] = [
    ([0x2001, 0], 23),     // protocol assignments, such as Teredo, which contains an IPv4 address
    ([0x2001, 0xdb8], 32), // documentation
    ([0x2002, 0], 16),     // 6to4, which contains an IPv4 address
    ([0x3fff, 0], 20),     // documentation
];

/// NAT64 (RFC 6052): the last 32 bits are an IPv4 address. Hosts without IPv4 reach the public ones so.
const NAT64: u128 = 0x0064_ff9b << 96;
/// The lower half of an ISATAP address (RFC 5214) begins with this, apart from one bit; then an IPv4 address follows.
const ISATAP: u128 = 0x5efe;

/// Whether everybody on the internet can reach the address.
pub fn is_public(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => is_public_v4(address),
        IpAddr::V6(address) => is_public_v6(address),
    }
}

fn is_public_v4(address: Ipv4Addr) -> bool {
    let is_within = |(network, prefix): &([u8; 4], u32)| {
        (u32::from_be_bytes(*network) ^ address.to_bits()).leading_zeros() >= *prefix
    };
    !SPECIAL_V4.iter().any(is_within)
}

fn is_public_v6(address: Ipv6Addr) -> bool {
    let bits = address.to_bits();
    let embedded = || is_public_v4(Ipv4Addr::from_bits((bits & u128::from(u32::MAX)) as u32));
    if bits >> 32 == NAT64 >> 32 {
        return embedded();
    }
    let is_within = |([high, low], prefix): &([u16; 2], u32)| {
        let network = u128::from(*high) << 112 | u128::from(*low) << 96;
        (network ^ bits).leading_zeros() >= *prefix
    };
    let is_isatap = (bits >> 32) & 0xfdff_ffff == ISATAP;
    is_within(&GLOBAL_V6) && !SPECIAL_V6.iter().any(is_within) && (!is_isatap || embedded())
}

#[cfg(test)]
mod tests {
    /// The first and last address of each network, and what embeds one of them.
    const REFUSED: &[&str] = &[
        "0.0.0.0",
        "0.255.255.255",
        "10.0.0.0",
        "10.255.255.255",
        "100.64.0.0",
        "100.127.255.255",
        "127.0.0.1",
        "127.255.255.255",
        "169.254.0.0",
        "169.254.169.254",
        "172.16.0.0",
        "172.31.255.255",
        "192.0.0.0",
        "192.0.0.255",
        "192.0.2.1",
        "192.88.99.1",
        "192.168.0.0",
        "192.168.255.255",
        "198.18.0.0",
        "198.19.255.255",
        "198.51.100.1",
        "203.0.113.1",
        "224.0.0.1",
        "239.255.255.255",
        "240.0.0.1",
        "255.255.255.255",
        "::",
        "::1",
        "::127.0.0.1",
        "::ffff:127.0.0.1",
        "::ffff:10.1.2.3",
        "::ffff:0:127.0.0.1",
        "64:ff9b::127.0.0.1",
        "64:ff9b::10.1.2.3",
        "64:ff9b:1::1",
        "100::1",
        "2001::1",
        "2001:0:7f00:1::",
        "2001:1ff:ffff::1",
        "2001:db8::1",
        "2002:7f00:1::",
        "2002:808:808::",
        "2a00:1450:4001:80b:0:5efe:10.0.0.1",
        "2a00:1450:4001:80b:200:5efe:127.0.0.1",
        "3fff::1",
        "4000::1",
        "5f00::1",
        "fc00::1",
        "fd12:3456:789a::1",
        "fe80::1",
        "fec0::1",
        "ff02::1",
    ];

    const PUBLIC: &[&str] = &[
        "1.1.1.1",
        "9.255.255.255",
        "11.0.0.0",
        "100.63.255.255",
        "100.128.0.0",
        "126.255.255.255",
        "128.0.0.1",
        "169.253.255.255",
        "172.15.255.255",
        "172.32.0.0",
        "192.167.255.255",
        "192.169.0.0",
        "198.17.255.255",
        "198.20.0.0",
        "223.255.255.255",
        "::ffff:8.8.8.8",
        "64:ff9b::8.8.8.8",
        "2001:200::1",
        "2001:db7::1",
        "2001:4860:4860::8888",
        "2003::1",
        "2a00:1450:4001:80b::200a",
    ];

    #[test]
    fn only_public_addresses_are_public() {
        let is_public = |text: &&&str| super::is_public(text.parse().unwrap());
        assert_eq!(REFUSED.iter().filter(is_public).collect::<Vec<_>>(), [] as [&&str; 0]);
        assert_eq!(PUBLIC.iter().filter(|text| !is_public(text)).collect::<Vec<_>>(), [] as [&&str; 0]);
    }
}
