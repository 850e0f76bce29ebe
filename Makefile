# Flotilla: short names for what tools/ and Meson do.  Each target does its own set-up.
#   make          build/flotillad, build/flotilla and the examples
#   make run      a three-broker cluster in the foreground, data in ./run;  make run PORT=15000  on other ports
#   make packages Debian packages and a tarball, in build-packages/
#   make image    the container image, as an archive in build-image/
#   make release  packages, tarball, images and chart of a commit, with checksums and licences, in build-dist/
#   make test     every test;  make test SUITES="unit sim"  some of them
BUILD ?= build
SUITES ?= all
SECONDS_EACH ?= 10
SEED ?= 1
MINUTES ?= 10
CLIENTS ?=
ROWS ?=
# Only the command line sets these: other programs leave such names in the environment.
PORT =
FROM =
REF =
ARCH =
PROGRAMS =

.PHONY: all build everything run packages package-test year-test release release-test image container-test container-bench kubernetes-test archive-test registry-test test console-test bench interop interop-librdkafka compare race sim bugs soak chaos fuzz fuzz-requests cover asan ubsan tsan lint format format-check setup setup-build setup-test clean

all: build

# Packages for building and running, for tests as well, and for linters as well.
setup-build:
	@tools/setup build

setup-test:
	@tools/setup

setup:
	@tools/setup lint

build: setup-build
	@tools/build $(BUILD) programs layers.stamp flotillad flotilla examples/topic_management

everything: setup-test
	@tools/build $(BUILD) tests

run: setup-build
	@tools/build $(BUILD) quick flotillad flotilla
	tools/run_cluster --build $(BUILD) $(if $(PORT),--port $(PORT))

# make packages FROM=URL REF=v1.2.0  builds a git repository instead of this tree.
packages:
	@tools/setup packages
	tools/build_packages $(if $(FROM),--git '$(FROM)') $(if $(REF),--ref '$(REF)')

# Builds and installs the packages on a fresh Debian, as root;  ARGS=--release=trixie  on Debian 13.
package-test:
	@tools/setup package-test
	/usr/bin/python3 -m pytest -v --tb=short -p no:cacheprovider tests/package $(ARGS)

# A year's operations on a cluster from the packages, as root; takes an hour.  The logs go to build-year/logs.
year-test: packages
	@tools/setup year-test
	/usr/bin/python3 -m pytest -v -s --tb=short -p no:cacheprovider tests/year $(ARGS)

release:
	@for job in release packages image-amd64 image-arm64; do tools/setup $$job || exit; done
	tools/build_release

# Examines the products of make release.
release-test: release
	@tools/setup release-test
	/usr/bin/python3 -m pytest -v --tb=short -p no:cacheprovider tests/release $(ARGS)

# make image ARCH=arm64  cross-compiles;  make image PROGRAMS=DIRECTORY  takes both programs from there as they are.
image:
	@tools/setup image-$(or $(ARCH),$(shell dpkg --print-architecture))
	@tools/build_image $(if $(ARCH),--architecture $(ARCH)) $(if $(PROGRAMS),--programs '$(PROGRAMS)')

# Runs the image with podman, as root;  ARGS="-k python"  some of the tests.
container-test: image
	@tools/setup container-test
	/usr/bin/python3 -m pytest -v --tb=short -p no:cacheprovider tests/container $(ARGS)

# Size, start time and memory of the image beside Apache Kafka's, as root.
container-bench: image
	@tools/setup container-test
	tests/container/first_start.py $(ARGS)

# Installs the Helm chart with a real control plane, and runs its pods with podman, as root.
kubernetes-test: build image
	@tools/setup kubernetes-test
	FLOTILLA_BUILD=$(abspath $(BUILD)) /usr/bin/python3 -m pytest -v --tb=short -p no:cacheprovider tests/kubernetes $(ARGS)

# Buckets of MinIO and Garage, and the mirror from Apache Kafka.
archive-test:
	@tools/setup archive-test
	@tools/build $(BUILD) tests integration_programs
	FLOTILLA_BUILD=$(abspath $(BUILD)) /usr/bin/python3 -m pytest -v --tb=short -p no:cacheprovider tests/archive $(ARGS)

# Schemas and their records, judged by the libraries of other projects;  SEED=2  other random schemas.
registry-test:
	@tools/setup registry-test
	@tools/build $(BUILD) tests tests/registry/schema_probe
	FLOTILLA_BUILD=$(abspath $(BUILD)) SEED=$(SEED) build-registry/bin/python -m pytest -v --tb=short -p no:cacheprovider tests/registry $(ARGS)

test: setup-test
	tools/run_tests --build $(BUILD) --suites $(SUITES) $(if $(filter all,$(SUITES)),--few-seeds)

# The console in a real browser.
console-test: build
	@tools/setup console-test
	FLOTILLA_BUILD=$(abspath $(BUILD)) /usr/bin/python3 tests/console/run.py $(ARGS)

bench: everything
	tools/run_bench --build $(BUILD)

# Real clients of other projects, fetched into build-interop/; make interop CLIENTS="kafkajs sarama"  some of them.
interop: build
	@tools/setup interop
	tools/run_interop --build $(BUILD) --clients $(CLIENTS)

# The same requests to Flotilla and to Apache Kafka; prints where they answer differently.
compare: build
	@tools/setup interop
	tools/run_compare --build $(BUILD)

# Flotilla and Apache Kafka under the same loads; make race ROWS="..."  some of them;  ROWS=volume  needs root.
race: everything
	@tools/setup race
	tools/run_comparative_bench --build $(BUILD) $(ROWS)

# librdkafka's own test suite.
interop-librdkafka: build
	@tools/setup interop
	tools/run_librdkafka_tests --build $(BUILD)

# The worlds of broker_sim draw every feature from SWARM_FEATURES_FIRST_SEED on.
sim: everything
	$(BUILD)/tests/sim/raft/raft_sim --seed $(SEED) --seeds 1000
	$(BUILD)/tests/sim/cluster_sim/broker_sim --seed $$((100000000 + $(SEED))) --seconds 60

# Real brokers under kills, pauses, partitions, power cuts ...; tools/run_chaos --list names the faults.
chaos: everything
	tools/run_chaos --build $(BUILD) --minutes $(MINUTES)

# Builds the mutants of tests/sim/bugs and demands that the tests find them.
bugs: everything
	tools/run_mutants --build $(BUILD)

# Adds MINUTES of simulation to tests/sim/soak-ledger.md.
soak: setup-test
	tools/run_soak --minutes $(MINUTES)

fuzz:
	@tools/setup
	tools/run_fuzz --seconds $(SECONDS_EACH)

# A million requests of the stateful fuzzer, under ASan and UBSan;  ARGS="--seeds 5"  a tenth of them.
fuzz-requests: setup-test
	@tools/build build-instrumented instrumented flotillad
	tools/run_request_fuzzer --build build-instrumented --seeds 50 $(ARGS)

# Which branches the tests take, under ASan and UBSan; fails below tools/coverage_goals.
cover: setup-test
	tools/run_cover

# The whole suite under a sanitizer, each in a build directory of its own.
asan: setup-test
	tools/run_tests --build build-asan --sanitize address,undefined --suites $(SUITES)

ubsan: setup-test
	tools/run_tests --build build-ubsan --sanitize undefined --suites $(SUITES)

tsan: setup-test
	tools/run_tests --build build-tsan --sanitize thread --suites $(SUITES)

# Lints the lines that are new since the commit that tools/run_lint names.  Planted faults test the linters first.
lint: setup everything
	/usr/bin/python3 -m pytest -q -p no:cacheprovider tests/lint
	tools/run_lint --build $(BUILD)

# Without files, clang-format would read its input and pass.
FORMATTED = $(or $(shell git ls-files '*.c' '*.cc' '*.h'),$(error git lists no sources here; use a clone))

format: setup-test
	@clang-format -i $(FORMATTED)

format-check: setup-test
	@clang-format --dry-run -Werror $(FORMATTED)

clean:
	rm -rf $(BUILD) build-asan build-ubsan build-tsan build-instrumented build-interop build-lint build-race build-soak \
		build-before build-packages build-package-test build-prometheus build-image build-container-test \
		build-compose build-kubernetes build-archive build-registry build-year build-dist build-helm
