# Other names for the npm scripts, see docs/compatibility.md. `make help` lists them.
BATON := npm run --silent baton --
COMPOSE := docker compose -f deploy/compose.yaml

.PHONY: all deps proto build test check cluster stop clean help

all: deps build test ## install, build and test
deps proto-deps: ## install the dependencies
	npm install
proto: ## generate code from proto/
	npm run gen
build: bin/client ## compile the packages, and create bin/client
	npm run build
bin/client:
	mkdir -p bin
	ln -s ../scripts/client $@
test test-short test-verbose: ## run the fast tier
	npm test
fmt: ## format everything
	npm run format
check vet lint staticcheck: ## run all gates without tests
	npm run verify -- --no-tests
run-master: ## run a server that also has the metric names of proto.MasterService, with the file in config/ for CONDUCTOR_PROFILE
	CONDUCTOR_PROFILE=$(or $(CONDUCTOR_PROFILE),development) $(BATON) server
run-scheduler run-job-submission: ## run a server
	$(BATON) server
run-worker run-job-executor: ## run a worker
	$(BATON) worker
cluster: ## start one server and one worker in the background
	scripts/start-cluster
ha-cluster: ## start three servers and three workers, on three PostgreSQL nodes if Patroni and etcd are installed
	scripts/start-ha-cluster
ha-cluster-full: ## the same, but fail if Patroni or etcd is missing
	scripts/start-ha-cluster --full
stop: ## stop them; jobs stay
	scripts/stop-cluster
clean: stop ## stop them, and remove what was compiled; jobs stay
	rm -rf packages/*/dist
docker-build: ## build the image
	$(COMPOSE) build
docker-up docker-up-dev: ## start the containers
	$(COMPOSE) up --detach
docker-logs: ## follow their logs
	$(COMPOSE) logs --follow
docker-down: ## stop them; jobs stay
	$(COMPOSE) down
docker-clean: ## stop them, and delete their jobs
	$(COMPOSE) down --volumes
help: ## list the targets
	@sed -n 's/^\([a-z -]*\):.*## /\1: /p' Makefile
