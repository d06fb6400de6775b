# `make help` lists the main targets, and docs/internals/tests.md the others.
#
# Missing tools are installed from Debian's archive if the user may do that (root, or sudo without a password), and named
# otherwise. Rust must be installed with rustup, and Node.js, Python and Go in the versions of scripts/language.

SHELL := /bin/sh
DATA ?= data
# The build of `make run` and `make cluster`: the one of the tests, or `release`.
PROFILE := dev
TARGET := $(or $(CARGO_TARGET_DIR),target)
BUILT := $(TARGET)/debug
PROGRAMS := $(if $(filter dev,$(PROFILE)),$(BUILT),$(TARGET)/$(PROFILE))
# With an example, dependencies have the same features as for the tests, so they are compiled only once.
BUILD := cargo build --workspace --locked --example bot
BUILD_PROGRAM := $(if $(filter dev,$(PROFILE)),$(BUILD),cargo build --profile $(PROFILE) --locked --package rookery --package rookery-test-cassandra)
RELEASE := $(TARGET)/release/rookery
AS_ROOT := $(if $(filter 0,$(shell id -u)),,sudo)

.DEFAULT_GOAL := program
# Every target is a command, except for the files of the web client.
.PHONY: $(shell sed -n 's/^\([a-z][a-z0-9 -]*\):.*/\1/p' Makefile)

help:
	@echo 'Use it'
	@echo '  make run            runs a server with its web client on http://127.0.0.1:8080/; optimised with PROFILE=release'
	@echo '  make demo           runs a server with a sample team in a temporary folder, and prints how to sign in'
	@echo '  make example-X      runs a product with an embedded chat in the same way; X is marketplace or support-desk'
	@echo '  make cluster        runs three servers as a cluster on ports 8081 to 8083, with a database'
	@echo 'Check it, at three levels'
	@echo '  make test           quick: while you work. All tests of a folder with ONLY=store, or of a subject with NAME=webhook'
	@echo '  make ci             CI: what every change has to pass, including the lints of `make check`'
	@echo '  make test-release   release: every check, which takes many hours'
	@echo 'Build it'
	@echo '  make image          builds the container image, with docker, podman or buildah'
	@echo '  make dist           builds the archive and the Debian package'
	@echo '  make docs           builds the manual as a site in target/site, and updates its generated references'
	@echo '  make bench          runs the benchmarks and writes their tables and charts into the manual'
	@echo '  make clean          removes everything that was built'
	@echo 'docs/internals/tests.md lists the parts of each level, which also run alone.'

# === Running and building ===

# The program contains the web client. Its largest libraries are compiled meanwhile, because each of them uses only one core.
program: build-notice rust node
	@$(MAKE) --no-print-directory --jobs 2 $(if $(filter dev,$(PROFILE)),libraries) web
	$(BUILD_PROGRAM) --bin rookery

build-notice:
	@scripts/build-notice $(PROGRAMS)/rookery

# Without MAKEFLAGS, Cargo uses all cores instead of the two jobs of make.
libraries:
	MAKEFLAGS= cargo build --locked --package rookery $(addprefix --package rookery-,client cluster gateway-rest push terminal) --lib --example bot

run: program
	ROOKERY__STORE__FOLDER="$(DATA)" $(PROGRAMS)/rookery serve

demo: program
	@cd client-web && ROOKERY_BIN="$(abspath $(PROGRAMS))/rookery" npm run --silent demo

example-marketplace example-support-desk: example-%: program
	@cd client-web && ROOKERY_BIN="$(abspath $(PROGRAMS))/rookery" npm run --silent example -- $*

screenshots: program chromium
	cd client-web && ROOKERY_BIN="$(abspath $(PROGRAMS))/rookery" npm run screenshots

cluster: rust web cassandra
	$(BUILD_PROGRAM) --bin rookery --bin rookery-test-cassandra
	$(PROGRAMS)/rookery-test-cassandra scripts/cluster $(PROGRAMS)/rookery "$(DATA)/cluster"

image:
	scripts/image

dist: rust web
	cargo build --release --locked
	scripts/dist $(RELEASE)

# REPOSITORY becomes the packaged chart's default image.
chart:
	scripts/chart target/dist $(REPOSITORY)

# With ROOKERY_BIN=FILE, the references come from that program, and nothing is compiled.
DOCUMENTED_BUILD := $(if $(ROOKERY_BIN),,program)
BUILD_DOCS := scripts/docs "$(or $(ROOKERY_BIN),$(PROGRAMS)/rookery)"

docs: $(DOCUMENTED_BUILD)
	$(BUILD_DOCS)

bench: rust web chromium cassandra
	scripts/bench

bench-peers: rust
	scripts/bench peers rivals

# Built with the features of the whole workspace, like `make test`.
surface: rust web
	ROOKERY_SURFACE=write cargo test --workspace --locked --quiet --bin rookery --bin rookery-load --test api --test public_surface public_surface
	cd client-web && ROOKERY_SURFACE=write npx vitest run element-surface

clean:
	cargo clean
	rm -rf client-web/dist client-web/node_modules client-web/sdk/encryption.wasm examples/expo/node_modules

# === Checks: quick ===

# The folder of a crate, or client-web.
ONLY ?=
# A part of the names of Rust tests, and of the files of TypeScript tests.
NAME ?=
# The tests of the web client and the load generator start the server. The server's own tests build it if they need it.
BUILD_TESTS := $(BUILD) --bin rookery-test-runner $(if $(filter-out client-web% tests/load%,$(ONLY)),,--bin rookery)
RUN_TESTS := $(BUILT)/rookery-test-runner $(if $(CI),--repeat) $(ONLY:%=--only %) $(NAME:%=--name %)

test: PART := quick
test-slow: PART := slow
test-extended: PART := extended

# Other crates need neither the web client nor a browser.
test test-slow test-extended: rust cassandra $(if $(filter-out node% tests/api% client-web%,$(ONLY)),,web chromium shell-tools python-tools)
	$(BUILD_TESTS)
	$(RUN_TESTS) $(if $(ONLY)$(NAME),,--part $(PART))

lint: rust web shellcheck python-tools
	cargo fmt --all -- --check
	shellcheck $(shell grep -l '^#!/bin/sh' .ci/* scripts/* deploy/make-secrets deploy/debian/*)
	patch --dry-run --silent --fuzz 0 --strip 1 <tests/chaos/bugs.patch
	PATH="$$(scripts/python-tools)/bin:$$PATH" && ruff check && ruff format --check && cd client-python && mypy
	cargo clippy --workspace --all-targets --locked -- -D warnings
	cd client-web && npm run format:check && npm run check

# === Checks: CI ===

ci:
	.ci/run

# With examples, dependencies have the same features as for Clippy, and are not compiled again.
check: lint
	scripts/deny
	RUSTDOCFLAGS="-D warnings -A rustdoc::private_intra_doc_links" \
		cargo doc --workspace --locked --no-deps --document-private-items --lib --bins --examples

chart-check: shellcheck
	scripts/chart-check

docs-check: $(DOCUMENTED_BUILD)
	$(BUILD_DOCS) --check

# The ignored Rust tests whose reason ends with the name of the target.
define run_ignored_tests
$(BUILD_TESTS)
$(RUN_TESTS) --target $@
endef

test-services: rust web cassandra services faketime
	$(run_ignored_tests)

test-update: rust web cassandra s3 shell-tools
	scripts/released >/dev/null
	$(run_ignored_tests)

# Options of rookery-chaos, such as CHAOS="--minutes 60 --seed 7 --faults kill,pause".
CHAOS ?=
BUILD_CHAOS := $(BUILD) --bin rookery --bin rookery-chaos --bin rookery-test-cassandra

chaos-smoke: rust cassandra faults
	$(BUILD_CHAOS)
	$(BUILT)/rookery-chaos run --program $(BUILT)/rookery --minutes 0.5 \
		--faults kill,pause,isolate,one-way,database-cut $(CHAOS)

# Options of the command, such as POWER_LOSS="--cuts 100 --synchronous normal".
POWER_LOSS ?=

power-loss: rust
	@scripts/need strace strace
	$(BUILD_CHAOS)
	$(BUILT)/rookery-chaos power-loss --program $(BUILT)/rookery $(POWER_LOSS)

# Variables of gateway/src/simulation.rs, such as SIMULATION="ROOKERY_SEED=7 ROOKERY_STEPS=400".
SIMULATION ?= ROOKERY_SEEDS=1000 ROOKERY_STEPS=10000

# Only our own crates are optimised for it. With `rookery`, dependencies have the same features as for `make test`, and are
# not compiled again.
SIMULATED := protocol client cluster actors gateway
SIMULATE := test --locked --lib --package rookery-gateway --package rookery \
	$(SIMULATED:%=--config profile.dev.package.rookery-%.opt-level=2) -- --nocapture promises_hold_while

simulation-bugs: rust
	$(SIMULATION) scripts/with-bugs $(SIMULATE) --include-ignored deliberate_bugs_are_found a_failing_run_is_shortened

# === Checks: release ===

LOCAL_CHECKS := ci test-extended test-clusters test-random test-installation test-integrations test-encryption test-keycloak test-return \
	chaos chaos-bugs simulation-bugs power-loss soak bad-input fuzz firefox-test webkit-test expo-test proxy-test deploy-check \
	image-test package-test install-test readme-test docs-test
# They need IMAGE="NEW OLD": the images of this version and the previous one, which the cluster of kubectl knows.
KUBERNETES_CHECKS := deploy-test chart-test chart-recovery-test production-test
SCYLLA_CHECKS := test-scylla
HAS_SCYLLA = $(shell { command -v "$${ROOKERY_TEST_SCYLLA:-scylla}" || docker info; } >/dev/null 2>&1 && echo yes)
UNAVAILABLE_CHECKS = $(if $(IMAGE),,$(KUBERNETES_CHECKS)) $(if $(HAS_SCYLLA),,$(SCYLLA_CHECKS))

# A part that fails does not stop the others, and can be repeated alone.
test-release:
	@status=0; \
	$(MAKE) --keep-going $(filter-out $(UNAVAILABLE_CHECKS),$(LOCAL_CHECKS) $(KUBERNETES_CHECKS) $(SCYLLA_CHECKS)) || status=$$?; \
	for check in $(UNAVAILABLE_CHECKS); do echo "not run, for lack of IMAGE or ScyllaDB: make $$check"; done; \
	exit $$status

# These tests start several servers or database nodes each, and print their figures.
test-clusters test-installation test-integrations test-return: export RUST_TEST_THREADS := 1
test-clusters test-installation test-integrations test-return: export RUST_TEST_NOCAPTURE := 1

test-clusters: rust web chromium cassandra s3 shell-tools
	$(run_ignored_tests)
	$(BUILD_CHAOS)
	cd client-web && ROOKERY_BIN="$(abspath $(BUILT))/rookery" "$(abspath $(BUILT))/rookery-test-cassandra" npm run test:browser -- app

test-random: rust web
	$(run_ignored_tests)
	PROPTEST_RNG_SEED=$(shell date +%s) cargo test --workspace --locked --no-fail-fast --lib --test protocol

test-installation: rust web cassandra
	$(run_ignored_tests)

test-integrations: rust web chromium cassandra python-tools shell-tools
	@scripts/language go
	$(run_ignored_tests)
	cd client-web && export ROOKERY_BIN="$(abspath $(BUILT))/rookery" ROOKERY_TEST_LONG=1 BOT_KILLS=1000 SHOP_KILLS=100 \
		&& npm run test:integration -- assist bot-kills embedding python && npm run test:browser -- element embedding \
		&& npm run test:services -- openapi

test-encryption: rust web chromium
	ROOKERY_SEEDS=2000 cargo test --release --locked --package rookery-encryption --lib simulation
	$(run_ignored_tests)
	cd client-web && export ROOKERY_BIN="$(abspath $(BUILT))/rookery" ROOKERY_TEST_LONG=1 ROOKERY_MISSED_COMMITS=1000 \
		&& npm run test:integration -- mls && npm run test:browser -- encryption

test-keycloak: rust web chromium java
	@scripts/keycloak >/dev/null
	$(BUILD) --bin rookery
	cd client-web && ROOKERY_BIN="$(abspath $(BUILT))/rookery" ROOKERY_TEST_KEYCLOAK=1 npm run test:browser -- keycloak

PEOPLE ?= 20000

# With optimised servers: otherwise they would be the limit, and not the database.
test-return: export ROOKERY_BIN := $(abspath $(RELEASE))
test-return: export ROOKERY_PEOPLE := $(PEOPLE)
test-return: rust web cassandra
	cargo build --release --locked
	$(run_ignored_tests)

# With optimised servers: others leave the database too little of two cores for the promises that have a deadline.
chaos: rust web cassandra faults
	cargo build --release --locked
	$(BUILD_CHAOS)
	$(BUILT)/rookery-chaos run --program $(RELEASE) --released "$$(scripts/released)" --backend $(CHAOS)
	$(if $(CHAOS),,$(MAKE) simulation)

chaos-bugs: rust cassandra faults
	scripts/with-bugs $(BUILD_CHAOS:cargo=)
	$(BUILT)/rookery-chaos bugs --program $(BUILT)/rookery $(CHAOS)

simulation: rust
	$(SIMULATION) cargo $(SIMULATE)

# Options of the command, such as SOAK="--minutes 30".
SOAK ?=

soak: rust web cassandra
	cargo build --release --locked
	$(BUILD_CHAOS)
	$(BUILT)/rookery-chaos soak --program $(RELEASE) $(SOAK)

# Options of the command, such as BAD_INPUT="--inputs 100000 --servers 1".
BAD_INPUT ?=

bad-input: rust cassandra
	$(BUILD_CHAOS)
	$(BUILT)/rookery-chaos bad-input --program $(BUILT)/rookery $(BAD_INPUT)

# Seconds for each target in tests/fuzz/.
FUZZ ?= 60

fuzz: rust
	scripts/fuzz $(FUZZ)

firefox-test: rust web python-tools
	@scripts/need firefox-esr firefox-esr
	$(BUILD_CHAOS)
	cd client-web && ROOKERY_BIN="$(abspath $(BUILT))/rookery" npm run test:firefox

webkit-test: program
	@scripts/need WebKitWebDriver webkit2gtk-driver
	@scripts/need xvfb-run xvfb
	@scripts/need xauth xauth
	cd client-web && ROOKERY_BIN="$(abspath $(PROGRAMS))/rookery" npm run test:webkit

# With ROOKERY_BIN=FILE, nothing is compiled.
expo-test: $(if $(ROOKERY_BIN),,program) chromium client-web/node_modules/.package-lock.json
	cd examples/expo && npm ci
	cd client-web && ROOKERY_BIN="$(abspath $(or $(ROOKERY_BIN),$(PROGRAMS)/rookery))" ROOKERY_TEST_EXPO=1 npx vitest run --mode browser browser/expo

proxy-test: rust
	@scripts/need nginx nginx
	@scripts/need haproxy haproxy
	@scripts/need caddy caddy
	@scripts/need curl curl
	$(run_ignored_tests)

deploy-check: rust
	$(BUILD_CHAOS)
	tools=$$(scripts/chart-tools) && PATH="$$PATH:$$tools" scripts/deploy-check $(BUILT)/rookery

image-test: rust web
	@scripts/need buildah buildah
	@scripts/need ip iproute2
	@scripts/need curl curl
	cargo build --release --locked
	$(AS_ROOT) unshare --net --mount --pid --fork --kill-child --mount-proc scripts/image-test $(RELEASE)

package-test: dist
	@scripts/need mmdebstrap mmdebstrap
	@scripts/need systemd-nspawn systemd-container
	released=$$(scripts/released) && $(AS_ROOT) scripts/package-test target/dist "$$released"

# Options of `cargo install`, such as INSTALL=--debug.
INSTALL ?=

install-test: rust web chromium
	scripts/install-test $(INSTALL)

readme-test: dist program shell-tools
	@scripts/language python
	cd client-web && ROOKERY_BIN="$(abspath $(RELEASE))" ROOKERY_TEST_LONG=1 npm run test:integration -- readmes

docs-test: docs-check chromium client-web/node_modules/.package-lock.json
	cd client-web && ROOKERY_TEST_SITE=1 npx vitest run --mode browser manual-site

deploy-test: rust faketime
	@scripts/need openssl openssl
	$(BUILD_CHAOS)
	scripts/deploy-test $(IMAGE)

chart-test: shell-tools
	@scripts/need openssl openssl
	scripts/chart-test $(firstword $(IMAGE))

chart-recovery-test: rust cassandra s3
	$(BUILD) --bin rookery-test-cassandra-nodes
	scripts/chart-recovery-test $(firstword $(IMAGE))

production-test: rust node client-web/node_modules/.package-lock.json cassandra s3
	@scripts/need openssl openssl
	@scripts/need socat socat
	$(BUILD) --bin rookery-chaos --bin rookery-test-cassandra-nodes
	scripts/production-test $(IMAGE) $(STEPS)

test-scylla:
	scylla=$$(scripts/scylla) && for tablets in yes no; do \
		ROOKERY_TEST_SCYLLA="$$scylla" ROOKERY_TEST_TABLETS=$$tablets $(MAKE) database-suites || exit; \
	done

# The tests that depend on the kind of CQL database. Requests are counted by a proxy that works only with Cassandra, and
# ScyllaDB refuses a timestamp in the rows of the release with 12 additions.
database-suites: test-update faults
	cargo test --workspace --locked --test store -- contract::scylla:: formats::cql _of_scylladb scylla_faults::access scylla_faults::risks \
		--skip rows_with_12_additions
	cargo test --workspace --locked --no-fail-fast --test cluster --test installation -- --skip costs::
	$(BUILD_CHAOS)
	$(BUILT)/rookery-chaos run --program $(BUILT)/rookery --minutes 0.5 --rate 10 --database-nodes 3 \
		--faults kill,pause,database-pause,database-kill,database-join $(CHAOS)

# === What the targets above need ===

tools: rust web chromium cassandra services faults shellcheck python-tools

rust:
	@scripts/need cargo "the Rust toolchain: https://rustup.rs"
	@scripts/need cc build-essential
	@scripts/need pkg-config pkg-config

node:
	@scripts/language node

chromium:
	@scripts/need chromium chromium
	@scripts/need chromium-headless-shell chromium-headless-shell

# For the commands in the README and the manual.
shell-tools:
	@scripts/need curl curl
	@scripts/need jq jq

# Cassandra 5 does not run on a later version.
java:
	@scripts/java >/dev/null 2>&1 || scripts/need "/usr/lib/jvm/java-17-openjdk-$$(dpkg --print-architecture)/bin/java" openjdk-17-jre-headless
	@scripts/need mvn maven

cassandra: java
	@scripts/cassandra >/dev/null

s3:
	@scripts/s3 >/dev/null

services: java node s3
	@scripts/opensearch >/dev/null
	@scripts/prometheus >/dev/null
	@scripts/prometheus prometheus-alertmanager >/dev/null
	@scripts/clamd >/dev/null
	@scripts/openapi-tools >/dev/null

python-tools:
	@scripts/python-tools >/dev/null

faketime:
	@scripts/need faketime faketime

faults: faketime
	@scripts/need ip iproute2
	@scripts/need nft nftables
	@scripts/need mkfs.ext4 e2fsprogs
	@scripts/need xfs_io xfsprogs

shellcheck:
	@scripts/need shellcheck shellcheck

# With this priority, the web client takes about as long as the libraries beside it.
LOW_PRIORITY := nice -n 12

web: node client-web/dist/index.html

client-web/node_modules/.package-lock.json: client-web/package-lock.json
	cd client-web && npm ci --no-audit --no-fund

client-web/sdk/encryption.wasm: Cargo.lock $(shell find crates/encryption crates/pictures/src protocol/src -name '*.rs' -not -path '*/tests*') | rust
	MAKEFLAGS= $(LOW_PRIORITY) scripts/wasm

client-web/dist/index.html: client-web/node_modules/.package-lock.json client-web/sdk/encryption.wasm $(shell find client-web/app client-web/sdk/src client-web/*.ts client-web/package.json -type f 2>/dev/null)
	cd client-web && $(LOW_PRIORITY) npm run build
