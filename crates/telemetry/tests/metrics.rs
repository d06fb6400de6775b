//! A collector receives exactly the metrics that were read.

use std::time::Duration;

use rookery_telemetry::{
    Collector, Protocol,
    metrics::{Exporter, Family, Histogram, Period},
};
use rookery_test_collector::{Collector as Taker, Data, Value};

#[tokio::test]
async fn a_collector_gets_what_was_read_by_either_protocol() {
    for protocol in [Protocol::Grpc, Protocol::Http] {
        let taker = Taker::start();
        let endpoint = if protocol == Protocol::Grpc { taker.grpc() } else { taker.http() + "/v1/metrics" };
        let (headers, resource) = (Vec::new(), Vec::new());
        let timeout = Duration::from_secs(60);
        let collector = Collector { endpoint, protocol, headers, timeout, resource, queue: 1 };
        let sizes = Histogram::of_sizes();
        [1, 300].into_iter().for_each(|size| sizes.record(size));
        let families = vec![
            Family::totals("seen", "What was seen", "by", [("ann".to_owned(), 5_u64)]),
            Family::gauge("open_bytes", "What is open", 0.5),
            Family::histogram("sizes", "How large", &sizes),
        ];
        let mut exporter = Exporter::new(collector).unwrap();
        exporter.export(families, Period { since: 1, until: 2 }).await.unwrap();
        let told = taker.metrics().await;
        let names: Vec<_> = told.iter().map(|metric| (metric.name.as_str(), metric.unit.as_str())).collect();
        assert_eq!(names, [("seen", ""), ("open_bytes", "By"), ("sizes", "")]);
        let Some(Data::Sum(seen)) = &told[0].data else { panic!("{told:?}") };
        assert!(seen.is_monotonic && seen.data_points[0].attributes[0].key == "by");
        assert_eq!(seen.data_points[0].value, Some(Value::AsInt(5)));
        let Some(Data::Histogram(sizes)) = &told[2].data else { panic!("{told:?}") };
        let sizes = &sizes.data_points[0];
        assert_eq!((sizes.count, sizes.sum, sizes.time_unix_nano), (2, Some(301.0), 2_000_000));
        assert_eq!(sizes.bucket_counts.len(), sizes.explicit_bounds.len() + 1);
    }
}
