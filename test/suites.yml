# Every suite file. `npm run suite` runs them, and scripts/suite/selection.mjs selects those of a CI run.
#
#   group    faults, ecosystem, packaging or search. The search group gets new seeds with each commit.
#   needs    Programs from Debian (scripts/test-programs.mjs). The files install the others with micromamba.
#   guards   CI prefers the file after a change below one of these paths. If it takes at most 0.5 minutes, it then always runs.
#   minutes  The estimated duration on two idle cores. `npm run suite` prints it beside the actual one.
#   parts    CI runs a share of the file's tests at a time. Each of its tests must work without the others.
#   idle     The file judges by time, or uses the whole machine for an hour, so CI never runs it.
#
# A file's field replaces that of its folder.

# `npm ci`, and every *.test.ts file with all seeds.
testMinutes: 25

folders:
  crashes:
    group: faults
    needs: [cc, ip, nft]
    guards: [src/disk, src/storage, src/raft, src/multiraft, src/data-directory]
    files:
      each-fault: { minutes: 3, guards: [jepsen-lite/nemesis, jepsen-lite/sim] }
      key-moves: { minutes: 8, guards: [src/placement, src/txn] }
      kill-loop: { minutes: 2 }
      operations: { minutes: 6, guards: [src/multiraft, src/membership, src/mvcc] }
      power: { minutes: 2 }
      real-faults: { minutes: 3 }
      repair: { minutes: 3, guards: [src/disk, src/storage, src/divergence] }
      syscalls: { minutes: 6 }
  dispatch:
    group: faults
    needs: [etcd]
    guards: [src/client]
    files:
      counters: { minutes: 0.5 }
      demo: { minutes: 1.5, guards: [examples/dispatch] }
      failover: { minutes: 5, guards: [src/backup/standby, src/client/regions, src/remote-cluster] }
      operations: { minutes: 4, guards: [src/client, src/auth, src/lease] }
      ownership: { minutes: 1 }
      queue: { minutes: 0.5 }
      regional-clusters: { minutes: 1, guards: [src/client/regions, cli/kvctl/commands/agent] }
      regions: { minutes: 1, guards: [src/placement] }
      service: { minutes: 0.5 }
  go:
    group: ecosystem
    needs: [etcd, go, go-client, python-client]
    guards: [examples/languages, src/client/recipes]
    files:
      benchmark: { minutes: 1, guards: [bench] }
      client: { minutes: 2, guards: [src/kv, src/watch, src/net/listener, src/server] }
      faults: { minutes: 2 }
      languages: { minutes: 2 }
  install:
    group: packaging
    needs: [mmdebstrap, zsh]
    guards: [deploy, scripts/release]
    files:
      linux: { minutes: 5 }
  kubernetes:
    group: ecosystem
    needs: [etcd, etcdctl, ip, curl, openssl]
    guards: [deploy/helm]
    files:
      chart-lifecycle: { minutes: 8 }
      chart-manifests: { minutes: 2 }
      restore: { minutes: 1, guards: [src/backup/restore.ts, src/backup/restoring] }
      static-pod: { minutes: 1, guards: [Dockerfile, cli/kvd] }
      store: { minutes: 4, guards: [src/kv, src/watch, src/lease] }
  machines:
    group: packaging
    needs: [cc, ip]
    guards: [src/net/tcp-listen.ts, src/net/lookup.ts, src/net/peer/proxy.ts]
    files:
      addresses: { minutes: 1.5, needs: [cc, ip, etcd, etcdctl] }
      first-commands: { minutes: 5, parts: 3, guards: [README.md, docs/guide/getting-started.md, cli/kvctl/commands/local] }
  memory:
    group: faults
    guards: [src/server, src/net, src/mvcc]
    files:
      limit: { minutes: 8 }
      memory: { minutes: 24, parts: 4 }
      shapes: { minutes: 8 }
  observability:
    group: ecosystem
    needs: [prometheus, promtool, cc]
    guards: [src/observability, deploy/prometheus]
    files:
      drills: { minutes: 6, idle: true }
      prometheus: { minutes: 1 }
  procedures:
    group: faults
    needs: [etcd, etcdctl, ip, nft, cc, openssl]
    guards: [src/placement]
    files:
      growth: { minutes: 5 }
      network: { minutes: 15, idle: true }
      placement: { minutes: 2 }
      procedures: { minutes: 28, parts: 4, guards: [src/membership, src/node, src/data-directory] }
      quiescence: { minutes: 3, idle: true }
      shapes: { minutes: 15, parts: 3, guards: [src/placement, src/membership, docs/guide] }
      storage: { minutes: 3, guards: [src/mvcc] }
  programs:
    group: ecosystem
    needs: [ip]
    guards: [src/kv, src/watch, src/lease, src/server]
    files:
      coredns: { minutes: 1 }
      patroni: { minutes: 4, needs: [ip, patroni-libraries] }
      seaweedfs: { minutes: 1 }
      traefik: { minutes: 1 }
      vault: { minutes: 1.5 }
  recovery:
    group: faults
    needs: [etcd, etcdctl]
    guards: [src/backup]
    files:
      backup: { minutes: 1 }
      etcd-files: { minutes: 1 }
      etcd-source: { minutes: 1, guards: [src/remote-cluster] }
      guides: { minutes: 3, guards: [src/backup, src/remote-cluster, docs/guide] }
      kubernetes: { minutes: 2 }
      offline: { minutes: 2 }
      pair-upgrade: { minutes: 2, guards: [src/backup/standby, src/remote-cluster] }
      rescue: { minutes: 2, guards: [src/backup/rescue, src/disk] }
      s3: { minutes: 1, guards: [src/backup/repository, src/net/s3] }
      shapes: { minutes: 15, parts: 3 }
      snapshot: { minutes: 2 }
      standby: { minutes: 2 }
  release:
    group: packaging
    needs: [ip, openssl]
    guards: [src/data-directory, src/features.ts, proto]
    files:
      client-package: { minutes: 0.5, guards: [package.json, scripts/release] }
      deployed-members: { minutes: 1, guards: [deploy, docker-compose.yml] }
      first-release: { minutes: 1 }
      image: { minutes: 3, guards: [Dockerfile] }
      last-release: { minutes: 5 }
      old-versions: { minutes: 1.5, guards: [src/multiraft/transport, src/node] }
      package: { minutes: 6, guards: [package.json, package-lock.json, scripts/release] }
      upgrade: { minutes: 1 }
  runner:
    group: packaging
    needs: [ip, nft]
    files:
      first-run: { minutes: 0.5, guards: [package.json, scripts/prepare.mjs] }
      mutate: { minutes: 2, guards: [scripts/mutate, scripts/mutate.mjs] }
      planted-bugs: { minutes: 2, guards: [jepsen-lite/mutants] }
      real-cluster: { minutes: 1, guards: [jepsen-lite/real] }
      selection: { minutes: 0.5, guards: [scripts/test-area.mjs, scripts/test-areas.mjs] }
  search:
    group: search
    files:
      planted-bugs: { minutes: 24, parts: 4, guards: [jepsen-lite/mutants] }
      seeded-tests: { minutes: 6 }
      simulations: { minutes: 4, guards: [src/raft, jepsen-lite/sim, jepsen-lite/workloads] }
      two-hours: { minutes: 120, idle: true }
      worlds: { minutes: 4, guards: [jepsen-lite/search] }
  site:
    group: packaging
    needs: [chromium]
    files:
      site: { minutes: 2, guards: [site, docs/guide] }
  tools:
    group: packaging
    needs: [openssl]
    files:
      packages:
        minutes: 4
        guards: [package.json, package-lock.json, scripts/finish-build.mjs, scripts/release, src/client/connection, src/node/embedded.ts, src/value-kinds.ts]
  workflows:
    group: packaging
    files:
      actionlint: { minutes: 0.5, guards: [.github] }
