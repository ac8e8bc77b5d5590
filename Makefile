# Everything that is done with this repository. `make` alone lists it.
# Needs Node >= 20.19, npm and make; `make setup` gets the rest.

SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DELETE_ON_ERROR:
MAKEFLAGS += --no-print-directory
.DEFAULT_GOAL := help

bin := node_modules/.bin
# TypeScript 7 checks. Version 6 is there for what needs the compiler as a library.
tsc := node_modules/typescript-native/bin/tsc
# Builds the package; npm runs the same script as `prepare`.
build := node infra/scripts/build.mjs
comma := ,
vitest = $(bin)/vitest run $(VITEST_FLAGS)
# Folders too: their time changes when a file goes.
sources := $(shell find src actors examples bench test/simulation test/chaos test/support -mindepth 1 \( -name '*.ts' -o -type d \) 2>/dev/null)

## Variables, as in `make simulate SEEDS=500`:
SEEDS ?= 50#   how many seeds `simulate` runs
COURSE ?=#     the only kind of fleet that `simulate` plays: restless, long, large, lone
SEED ?=#       the one that `replay` shows, and `chaos` does again
REQUESTS ?= 10000# how many requests `fuzz` sends
MESSAGES ?= 20000# how many messages `fuzz-wire` sends
MINUTES ?= 5#     how long `chaos` breaks things
ONLY ?=#       words that select `mutants`; numbers that select from `fault-table`
TAG ?=#        the version that `release-notes` is about
IMAGE ?=#      where `release-image` pushes to
DIR ?=#        the tree that `demo` hunts through (default: node_modules); where `up` keeps its data
ROWS ?=#       the only rows that `bench` measures, as batches,single; the payloads of `bench-memory`
WITH ?=#       the only contestants of `bench`: 0.3.0, bullmq, graphile-worker, jetstream, etcd, limit
ROUNDS ?=#     turns of each contestant in `bench` (default: 7)
VITEST_FLAGS ?=# passed to every vitest run

.PHONY: help setup build check fix format lint types package api test test-long test-all test-unit test-integration e2e fuzz schemathesis fuzz-wire simulate differential crowds comebacks replay pictures scenarios-update chaos mutants mutants-check release-notes release-image fault-table model demo up bench bench-short bench-million bench-memory bench-console graph clean

help:
	@awk 'BEGIN { FS = ":.*## " } /^[a-z-]+:.*## / { printf "  \033[1m%-18s\033[0m %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))

setup: node_modules/.conclave-stamp ## install what is needed: the locked packages, and a nats-server if there is none
	@infra/scripts/setup-nats-server.sh

# No package's install script runs, nor our own `prepare`. The stamp lives in node_modules, so removing that folder installs again.
node_modules/.conclave-stamp: package-lock.json .npmrc
	npm ci --ignore-scripts
	@touch $@

build: setup dist/.conclave-stamp dist/console/index.html ## pack src and the examples into dist, and the page into dist/console

dist/console/index.html: $(shell find src/console -mindepth 1 2>/dev/null) $(sources) vite.config.ts infra/scripts/build.mjs package.json node_modules/.conclave-stamp
	$(build) console
	@touch $@

dist/.conclave-stamp: $(sources) test/support/agent-process.mjs rolldown.config.ts infra/lean.ts infra/programs.config.ts infra/scripts/build.mjs package.json node_modules/.conclave-stamp
	$(build) library
	rm -rf dist/examples dist/bench dist/src dist/actors dist/test
	$(bin)/rolldown -c infra/programs.config.ts >/dev/null
	@touch $@

check: setup format lint types package api ## everything that can be checked without running it; what CI runs

format: setup
	$(bin)/oxfmt --check .

fix: setup ## lay out the code and mend what lint can mend by itself
	$(bin)/oxfmt .
	$(bin)/oxlint --fix

lint: setup ## typed lint, and code that nobody uses
	$(bin)/oxlint
	$(bin)/knip

types: setup ## types of the source, and that the core compiles with no Node and no browser
	$(tsc) -p tsconfig.json
	$(tsc) -p tsconfig.pure.json
	$(tsc) -p src/console

package: build dist/lib/index.d.cts ## the package as users get it: its doors and their types
	$(bin)/publint --strict

api: build ## check the OpenAPI document that a server gives, with a public linter
	$(bin)/tsx infra/scripts/openapi.ts dist/openapi.json
	REDOCLY_TELEMETRY=off REDOCLY_SUPPRESS_UPDATE_NOTICE=true $(bin)/redocly lint --config infra/redocly.yaml --format stylish dist/openapi.json

dist/lib/index.d.cts: dist/.conclave-stamp infra/types.config.mjs infra/tsconfig.types.json
	$(build) types
	@touch $@

test: build ## the tests that take seconds: each promise, also on a real nats-server (three minutes)
	TESTS=quick $(vitest)

test-long: build dist/lib/index.d.cts ## all other tests: chaos, long simulations, fuzzing, browsers, every command (ten minutes)
	TESTS=long $(vitest)

test-all: test test-long ## all tests

test-unit: setup ## the tests that need no server (seconds)
	$(vitest) test/unit test/machines test/tidy.test.ts

test-integration: build ## the tests against a real nats-server
	$(vitest) test/conformance test/integration test/http examples test/infra

e2e: build ## the page in a real Chromium, over a fleet of real processes (a minute)
	@infra/scripts/setup-chromium.sh
	$(vitest) test/e2e

fuzz: build ## REQUESTS requests made from the OpenAPI document, against a real fleet
	FUZZ_REQUESTS=$(REQUESTS) $(vitest) test/http/fuzz.test.ts

schemathesis: build ## what a public tester of APIs finds in the HTTP API, against a real fleet (half a minute; needs Python)
	node --import ./test/support/typescript.mjs infra/scripts/schemathesis.ts

fuzz-wire: setup ## MESSAGES messages that nobody should send, at every subject of a fleet: simulated, and a few on a real server
	FUZZ_MESSAGES=$(MESSAGES) $(vitest) test/simulation/wire-fuzz.test.ts test/simulation/reply-fuzz.test.ts test/integration/wire-fuzz.test.ts

simulate: build ## whole fleets under SEEDS seeds, with faults, invariants checked after every step
	SEEDS=$(SEEDS) COURSE=$(COURSE) node dist/test/simulation/simulate.js

differential: setup ## compare random workflows under faults with plain async code, on SEEDS further seeds (SEED: one)
	FURTHER_SEEDS=$(SEEDS) SEED=$(SEED) $(vitest) test/workflows/differential.test.ts

crowds: setup ## hundreds of agents that start, lose their broker, come and go together: SEEDS fleets of 300 to 1,000
	CROWDS=$(SEEDS) $(vitest) test/simulation/large-fleets.test.ts

comebacks: setup ## how soon an agent leads that comes to a fleet which all have left, or where some died: SEEDS fleets of each kind
	COMEBACKS=$(SEEDS) $(vitest) test/simulation/election-after-shutdown.test.ts

replay: build ## what happens to the fleet of one SEED: a line per transition (TRACE=1: per step)
	@SEED=$(SEED) TRACE=$(TRACE) node dist/test/simulation/replay.js

pictures: build ## take the console's pictures for the documents: of the night that test/night tells
	node --import ./test/support/typescript.mjs infra/scripts/pictures.ts

scenarios-update: setup ## write into test/scenarios/*.txt what comes of each scenario now; look at the difference
	$(vitest) test/scenarios --update

chaos: build ## real agents on three real servers, with faults of every kind for MINUTES
	CHAOS_MINUTES=$(MINUTES) $(vitest) test/chaos/chaos.test.ts

mutants: build ## break each guarded rule on purpose and see that a test fails (ONLY='words' selects by rule, description or file)
	$(bin)/tsx infra/scripts/mutants.ts $(ONLY)

mutants-check: setup ## check that every mutant still fits its file and its tests, without running them (seconds)
	$(bin)/tsx infra/scripts/mutants.ts --check $(ONLY)

release-notes: setup ## print what the changelog says of the version that TAG marks (TAG=v0.2.0); a tag without notes fails
	@$(bin)/tsx infra/scripts/release-notes.ts '$(TAG)'

release-image: release-notes ## build the container image of the version that TAG marks, and push it as IMAGE:TAG (needs Docker)
	docker buildx build -f infra/Dockerfile --push -t '$(or $(IMAGE),$(error say where it goes: IMAGE=registry/name)):$(TAG)' .

fault-table: build ## run the tests of each fault in test/chaos/faults and print the results (minutes; power cuts and full disks need root)
	$(bin)/tsx infra/scripts/fault-table.ts $(ONLY)

model: ## check the model of the ledger with Spin: every order of events in small fleets
	infra/scripts/model.sh

demo: build ## five processes hunt threats in a directory tree, lose their leader, and lose no work (DIR=folder)
	node dist/examples/threat-hunt/main.js $(if $(DIR),--dir '$(DIR)')

up: build ## a fleet of three agents and a private nats-server on this machine, until Ctrl-C
	node dist/lib/command.cjs up --agents 3 $(if $(DIR),--dir '$(DIR)')

bench_selection = --rows '$(ROWS)' --with '$(WITH)' --rounds '$(ROUNDS)'
setup_rivals = if [[ '$(WITH)' =~ ^$$|bullmq|graphile|jetstream|etcd|restate|dbos ]]; then infra/scripts/setup-rivals.sh $(1); fi

bench: build ## measure everything beside rivals and beside the bare limit, into bench/results.json and the documents (half an hour; a part: ROWS=, WITH=)
	@$(call setup_rivals,restate)
	node dist/bench/main.js $(bench_selection)
	@$(bin)/oxfmt docs/internals/performance.md bench/results.json

bench-short: build ## see that every measure of `bench` runs; its figures mean nothing (a minute)
	@$(call setup_rivals)
	env -u NODE_EXTRA_CA_CERTS node dist/bench/main.js --short $(bench_selection)

bench-million: build ## five million tasks through one fleet: whether memory stays flat (minutes; TASKS=n)
	node dist/bench/million.js

bench-memory: build ## peak memory of a full fleet, for the sizing rule (minutes; KEPT_MIB=n, LIMIT_MIB=n)
	node dist/bench/memory.js $(subst $(comma), ,$(ROWS))

bench-console: build ## what the console costs over 10,000 agents, in the server and in a browser, and how soon it shows the past (a minute)
	node dist/bench/console.js
	node dist/bench/time-travel.js

graph: build ## draw every statechart as Mermaid into dist/graph
	node dist/lib/command.cjs graph --dir dist/graph

clean: ## remove what was built; keeps node_modules and .local
	rm -rf dist coverage
