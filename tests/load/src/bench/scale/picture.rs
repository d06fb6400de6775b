//! Draws how the CPU time of the busiest server falls as servers are added.

use super::Load;

/// The corner of the plot in which both axes begin, and its size.
const ORIGIN: (f64, f64) = (64.0, 300.0);
const SIZE: (f64, f64) = (440.0, 240.0);
const COLOURS: [&str; 2] = ["#0b62c4", "#b4500a"];
const GREY: &str = "#666";

pub(super) fn svg(loads: &[Load]) -> String {
    let sizes: Vec<f64> = loads[0].points.iter().map(|point| point.servers.len() as f64).collect();
    let ratios = |load: &Load| Vec::from_iter(load.points.iter().map(|point| load.ratio(point)));
    let (widest, highest) = (sizes[sizes.len() - 1], loads.iter().flat_map(ratios).fold(1.0, f64::max));
    let at = |size: f64, ratio: f64| (ORIGIN.0 + SIZE.0 * size / widest, ORIGIN.1 - SIZE.1 * ratio / highest);
    let mut parts = vec![
        r#"<svg xmlns="http://www.w3.org/2000/svg" width="640" height="356" font-family="sans-serif" font-size="14">"#.to_owned(),
        r#"<rect width="100%" height="100%" fill="white"/>"#.to_owned(),
        text((ORIGIN.0, 26.0), "start", "black", "CPU of the busiest server at the same load, beyond idle"),
        text((ORIGIN.0 + SIZE.0 / 2.0, ORIGIN.1 + 38.0), "middle", GREY, "servers"),
    ];
    for ratio in [0.0, 0.25, 0.5, 0.75, 1.0] {
        parts.push(line(&[at(0.0, ratio), at(widest, ratio)], "#e4e4e4"));
        parts.push(text((ORIGIN.0 - 8.0, at(0.0, ratio).1), "end", GREY, &format!("{} %", ratio * 100.0)));
    }
    parts.extend(
        sizes.iter().map(|size| text((at(*size, 0.0).0, ORIGIN.1 + 16.0), "middle", GREY, &size.to_string())),
    );
    let ideal = ("an equal share", GREY, sizes.iter().map(|size| sizes[0] / size).collect());
    let curves = loads.iter().zip(COLOURS).map(|(load, colour)| (load.name, colour, ratios(load)));
    for (place, (name, colour, ratios)) in curves.chain([ideal]).enumerate() {
        let points: Vec<_> = sizes.iter().zip(ratios).map(|(size, ratio)| at(*size, ratio)).collect();
        parts.push(line(&points, colour));
        parts.extend(
            points.iter().map(|(x, y)| format!(r#"<circle cx="{x:.0}" cy="{y:.0}" r="4" fill="{colour}"/>"#)),
        );
        parts.push(text(
            (ORIGIN.0 + SIZE.0 + 16.0, ORIGIN.1 - SIZE.1 + 22.0 * place as f64),
            "start",
            colour,
            name,
        ));
    }
    parts.join("\n") + "\n</svg>\n"
}

fn text((x, y): (f64, f64), anchor: &str, colour: &str, text: &str) -> String {
    format!(r#"<text x="{x:.0}" y="{y:.0}" dy="5" text-anchor="{anchor}" fill="{colour}">{text}</text>"#)
}

fn line(points: &[(f64, f64)], colour: &str) -> String {
    let points: Vec<String> = points.iter().map(|(x, y)| format!("{x:.0},{y:.0}")).collect();
    format!(r#"<polyline points="{}" fill="none" stroke="{colour}" stroke-width="2"/>"#, points.join(" "))
}
