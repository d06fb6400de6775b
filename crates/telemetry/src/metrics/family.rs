//! Metrics as they are read: with names and labels, independent of the export format.

use super::{Distribution, Histogram};

/// Label names and values. Use only labels with few values, known beforehand or bounded.
pub type Labels = Vec<(&'static str, String)>;

/// A metric with the values of all its labels.
#[derive(Debug, Clone, PartialEq)]
pub struct Family {
    /// The name, ending with the unit. Counters are given without `_total`.
    pub name: &'static str,
    /// One line of help text.
    pub help: &'static str,
    /// The current values.
    pub values: Values,
}

/// The values of a metric by their labels.
#[derive(Debug, Clone, PartialEq)]
pub enum Values {
    /// Counters.
    Total(Vec<(Labels, Number)>),
    /// Gauges.
    Gauge(Vec<(Labels, Number)>),
    /// Histograms.
    Histogram(Vec<(Labels, Distribution)>),
}

/// An exported number.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Number {
    /// An integer.
    Whole(u64),
    /// A fraction.
    Real(f64),
}

impl From<u64> for Number {
    fn from(whole: u64) -> Self {
        Self::Whole(whole)
    }
}

impl From<f64> for Number {
    fn from(real: f64) -> Self {
        Self::Real(real)
    }
}

impl Family {
    /// A counter without labels.
    pub fn total(name: &'static str, help: &'static str, value: impl Into<Number>) -> Self {
        Self { name, help, values: Values::Total(vec![(Labels::new(), value.into())]) }
    }

    /// Gauges.
    pub fn gauge(name: &'static str, help: &'static str, value: impl Into<Number>) -> Self {
        Self { name, help, values: Values::Gauge(vec![(Labels::new(), value.into())]) }
    }

    /// Histograms.
    pub fn histogram(name: &'static str, help: &'static str, histogram: &Histogram) -> Self {
        Self { name, help, values: Values::Histogram(vec![(Labels::new(), histogram.read())]) }
    }

    /// A counter with one label.
    pub fn totals<N: Into<Number>>(
        name: &'static str,
        help: &'static str,
        label: &'static str,
        values: impl IntoIterator<Item = (String, N)>,
    ) -> Self {
        Self { name, help, values: Values::Total(by(label, values)) }
    }

    /// A gauge with one label.
    pub fn gauges<N: Into<Number>>(
        name: &'static str,
        help: &'static str,
        label: &'static str,
        values: impl IntoIterator<Item = (String, N)>,
    ) -> Self {
        Self { name, help, values: Values::Gauge(by(label, values)) }
    }
}

fn by<N: Into<Number>>(
    label: &'static str,
    values: impl IntoIterator<Item = (String, N)>,
) -> Vec<(Labels, Number)> {
    values.into_iter().map(|(value, number)| (vec![(label, value)], number.into())).collect()
}
