# Three servers with ScyllaDB, and everything to watch them. For trials: all of it is on one machine, which needs 4 GiB.
#
#   deploy/make-secrets deploy/compose/secrets
#   docker compose -f deploy/compose/cluster.yml up --detach
#
#   https://localhost/        the web client, with a certificate that your browser does not know
#   http://localhost:3000/    Grafana with Rookery's dashboards
#   http://localhost:9090/    Prometheus with its alerts
#   http://localhost:16686/   Jaeger with traces
name: rookery-cluster

x-server: &server
  image: rookery:0.5.0
  # `migrate` builds the image. Compose can fail if several services build the same tag at once.
  pull_policy: never
  depends_on:
    migrate:
      condition: service_completed_successfully
  volumes:
    - ./secrets/rookery:/secrets:ro
    - ./secrets/link:/link:ro
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 30s
  restart: unless-stopped

x-environment: &environment
  ROOKERY__LISTEN__ADDRESS: 0.0.0.0:8080
  ROOKERY__LISTEN__PUBLIC_URL: https://${HOST:-localhost}
  ROOKERY__LISTEN__BEHIND_PROXY: "true"
  ROOKERY__LISTEN__TRUSTED_PROXIES: 172.30.77.10
  ROOKERY__STORE__KIND: scylla
  ROOKERY__SCYLLA__CONTACT_POINTS: scylla:9042
  ROOKERY__CLUSTER__ENABLED: "true"
  ROOKERY__CLUSTER__GOSSIP: 0.0.0.0:7100
  ROOKERY__CLUSTER__LINK: 0.0.0.0:7101
  ROOKERY__CLUSTER__SEEDS: rookery-1:7100,rookery-2:7100,rookery-3:7100
  ROOKERY__CLUSTER__SECRET_FILE: /secrets/cluster.secret
  ROOKERY__CLUSTER__CERTIFICATE: /link/tls.crt
  ROOKERY__CLUSTER__KEY: /link/tls.key
  ROOKERY__CLUSTER__CA: /link/ca.crt
  ROOKERY__AUTH__SEAL_SECRET_FILE: /secrets/seal.secret
  ROOKERY__ADMIN__LISTEN: 0.0.0.0:9090
  ROOKERY__ADMIN__TOKEN_FILE: /secrets/admin.token
  ROOKERY__TELEMETRY__ENDPOINT: http://collector:4317
  ROOKERY__TELEMETRY__RATIO: "0.1"

services:
  rookery-1:
    <<: *server
    environment:
      <<: *environment
      ROOKERY__CLUSTER__NODE: rookery-1
      ROOKERY__CLUSTER__ADVERTISE: 172.30.77.11
    networks:
      default:
        ipv4_address: 172.30.77.11

  rookery-2:
    <<: *server
    environment:
      <<: *environment
      ROOKERY__CLUSTER__NODE: rookery-2
      ROOKERY__CLUSTER__ADVERTISE: 172.30.77.12
    networks:
      default:
        ipv4_address: 172.30.77.12

  rookery-3:
    <<: *server
    environment:
      <<: *environment
      ROOKERY__CLUSTER__NODE: rookery-3
      ROOKERY__CLUSTER__ADVERTISE: 172.30.77.13
    networks:
      default:
        ipv4_address: 172.30.77.13

  migrate:
    image: rookery:0.5.0
    build: ../..
    command: [migrate]
    environment:
      ROOKERY__STORE__KIND: scylla
      ROOKERY__SCYLLA__CONTACT_POINTS: scylla:9042
    depends_on:
      scylla:
        condition: service_healthy
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

  scylla:
    image: docker.io/scylladb/scylla:2026.1.18
    # Without the last option, a power failure loses the last acknowledged messages.
    command: --smp 1 --memory 1G --overprovisioned 1 --commitlog-sync=batch
    volumes:
      - scylla:/var/lib/scylla
    healthcheck:
      test: [CMD, cqlsh, -e, SELECT release_version FROM system.local]
      interval: 5s
      timeout: 10s
      retries: 60
    restart: unless-stopped

  proxy:
    image: docker.io/library/caddy:2
    environment:
      HOST: ${HOST:-localhost}
    volumes:
      - ./cluster/Caddyfile:/etc/caddy/Caddyfile:ro
      - certificates:/data
    ports: ["80:80", "443:443"]
    networks:
      default:
        # Only this address may name a client's IP address.
        ipv4_address: 172.30.77.10
    restart: unless-stopped

  collector:
    image: docker.io/otel/opentelemetry-collector:0.130.0
    command: [--config, /etc/collector.yaml]
    volumes:
      - ./cluster/collector.yaml:/etc/collector.yaml:ro
    restart: unless-stopped

  jaeger:
    # Jaeger 2.21 is reported to lack routes that Grafana's data source uses.
    image: docker.io/jaegertracing/jaeger:2.20.0
    ports: ["127.0.0.1:16686:16686"]
    restart: unless-stopped

  prometheus:
    image: docker.io/prom/prometheus:v3.5.0
    volumes:
      - ./cluster/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/rules.yml:/etc/prometheus/rules.yml:ro
      - ./secrets/rookery/admin.token:/etc/prometheus/admin.token:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:9090:9090"]
    restart: unless-stopped

  grafana:
    image: docker.io/grafana/grafana:12.1.0
    environment:
      # Whoever is on this machine may look.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
    volumes:
      - ./cluster/grafana/datasources.yaml:/etc/grafana/provisioning/datasources/rookery.yaml:ro
      - ./cluster/grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/rookery.yaml:ro
      - ../dashboards:/dashboards:ro
    ports: ["127.0.0.1:3000:3000"]
    restart: unless-stopped

networks:
  default:
    ipam:
      config:
        - subnet: 172.30.77.0/24
          # Other containers get addresses from here, so that they take none of the fixed ones.
          ip_range: 172.30.77.128/25

volumes:
  scylla:
  certificates:
  prometheus:
