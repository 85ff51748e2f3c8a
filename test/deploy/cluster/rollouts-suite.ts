/** What operators and Kubernetes do to the pods of servers and workers. The ledger judges. */
import assert from "node:assert/strict";
import { afterEach, describe, it, type TestContext } from "node:test";

import { eventually, succeeds } from "../a-network.ts";
import { GENERATED_KEY } from "../an-operator.ts";
import { CHART, SERVERS, WORKERS, type Installation } from "./an-installation.ts";

const RESTARTS =
  "kubectl get pods -l app.kubernetes.io/instance=baton -o jsonpath={..restartCount}";

export function describeRollouts(installation: () => Installation): void {
  describe("servers and workers", () => {
    afterEach(() => installation().settled());

    it("pay each order once, without a client error, through a restart, an upgrade, a rollback and an eviction", async (t) => {
      const { shell, settled, machine } = installation();

      await underLoad(t, installation(), async () => {
        const hasConfig =
          "kubectl exec deploy/baton-server -- test -e /etc/baton/config/baton.yaml";
        await shell("kubectl rollout restart deploy/baton-server");
        await settled();
        await shell(
          `helm upgrade baton ${CHART} --reuse-values --set config.idempotency_ms=172800000 --wait`,
        );
        await settled();
        await shell(hasConfig);
        await shell("helm rollback baton --wait");
        await settled();
        await assert.rejects(shell(hasConfig));

        // No replacement can start, so the budgets stay used.
        await shell("kubectl cordon node");
        t.after(() => shell("kubectl uncordon node"));
        for (const role of [SERVERS, WORKERS]) {
          const names = await shell(
            `kubectl get pods ${role} -o jsonpath={.items[*].metadata.name}`,
          );
          const [first, second] = names.split(" ").map((name) => {
            const file = machine.write(name, {
              apiVersion: "policy/v1",
              kind: "Eviction",
              metadata: { name },
            });
            return `kubectl create --raw /api/v1/namespaces/default/pods/${name}/eviction -f ${file}`;
          });
          await shell(first ?? "false");
          await assert.rejects(shell(second ?? "false"), /disruption budget/);
        }
        await shell("kubectl uncordon node");
        await settled();
      });
    });

    it("finish the jobs of a worker's pod that is deleted", async () => {
      const { shell, submit, recorded, open, finished, ledger } = installation();
      const id = await submit("hold", "drained");
      await recorded("begin:drained");

      await shell(`kubectl delete pods ${WORKERS} --wait=false`);
      await eventually("a draining worker between two new ones", async () => {
        const pods = await shell(`kubectl get pods ${WORKERS}`);
        return (
          pods.match(/1\/1 +Running/g)?.length === 2 && pods.match(/Terminating/g)?.length === 1
        );
      });
      await open("drained");

      assert.equal((await finished(id)).state, "succeeded");
      assert.deepEqual(ledger(":drained"), ["begin:drained", "open:drained", "end:drained"]);
    });

    it("repeat the jobs of a worker's pod that is deleted by force, after it has ended", async () => {
      const { shell, submit, recorded, open, finished, ledger } = installation();
      const id = await submit("hold", "forced");
      await recorded("begin:forced");

      await shell(`kubectl delete pods ${WORKERS} --force --grace-period=0`);
      await recorded("begin:forced", 2);
      await open("forced");

      assert.equal((await finished(id)).state, "succeeded");
      assert.equal(
        ledger(":forced").join(" ").replaceAll(":forced", ""),
        "begin cut begin open end",
      );
    });

    it("recover from a database outage without a restart", async () => {
      const { shell, postgres, settled, submit, finished, api } = installation();

      await postgres("stop");
      await shell(`kubectl wait pods ${SERVERS} --for=condition=Ready=false --timeout=5m`);
      await postgres("start");
      await settled();
      await eventually("the Service", () => succeeds(api("queues")));

      assert.equal((await finished(await submit("echo", 1))).result, 1);
      assert.equal(await shell(RESTARTS), "0 0 0 0 0");
    });

    it("run as any user, beside the variables of Services, and install with --wait", async () => {
      const { shell, machine } = installation();
      const role = {
        replicas: 1,
        podSpec: {
          enableServiceLinks: true,
          securityContext: { runAsUser: 1_000_660_000, runAsGroup: 0 },
        },
      };
      const values = machine.write("other.json", {
        image: { repository: "registry.example.com/baton" },
        tls: { allowUnencrypted: true },
        server: role,
        worker: { ...role, queues: ["other"] },
      });

      const output = await shell(`
        trap 'kubectl logs -l app.kubernetes.io/instance=other >&2; helm uninstall other --cascade=foreground --wait' EXIT
        for name in http grpc metrics worker worker-metrics; do kubectl create service clusterip baton-$name --tcp=80; done
        helm install other ${CHART} --values ${values} --set worker.enabled=false --wait --timeout=3m
        helm upgrade other ${CHART} --reuse-values --set worker.enabled=true --wait --timeout=3m
        kubectl exec deploy/other-server -- sh -ec 'id -u; echo $BATON_PORT
          BATON_API_KEY=$BATON_ADMIN_KEY baton submit echo 4711 --queue other --wait'`);

      assert.match(output, /1000660000\ntcp:.*4711/s);
    });
  });
}

async function underLoad(
  t: TestContext,
  baton: Installation,
  act: () => Promise<void>,
): Promise<void> {
  const { shell, machine, ledger, recorded, api } = baton;
  const orders = (verb: string) =>
    ledger(verb)
      .map((line) => line.slice(verb.length))
      .toSorted();
  await shell(`kubectl create -f ${machine.write("load.json", loadPod(baton.image))}`);
  await recorded("paid:", 50);

  try {
    await act();
  } finally {
    await shell("kubectl delete pod load");
  }

  await eventually("the end of all jobs", async () => {
    const unfinished = await api("jobs?state=queued&state=running&state=scheduled");
    return JSON.stringify(unfinished).includes('"items":[]');
  });
  t.diagnostic(`${orders("ordered:").length} orders`);
  assert.deepEqual(ledger("error:"), []);
  assert.equal(ledger("load stopped").length, 1, "A call has not returned.");
  const paid = orders("paid:");
  const repeated = paid.filter((order, index) => order === paid[index + 1]);
  assert.deepEqual(repeated, [], `Orders were paid twice.\n${await failedAttempts(baton)}`);
  assert.deepEqual(paid, orders("ordered:"));
  assert.equal(await shell(RESTARTS), "0 0 0 0 0");
}

/** The pods and their logs are gone by the end of a rollout, so the tables must say which stop has cost a job. */
function failedAttempts({ shell, machine }: Installation): Promise<string> {
  return shell(`psql -h ${machine.address} -U baton baton \
    -c "select worker_id, started_at, finished_at, outcome, error from baton.attempt where outcome <> 'succeeded' limit 20" \
    -c "select id, name, server_id, connection, connected_at, detached_at, renewed_at, gone_at, is_draining from baton.worker order by id" \
    -c "select id, name, started_at, renewed_at, stopped_at from baton.server order by id"`);
}

function loadPod(image: string): object {
  const variables = {
    BATON_ADDRESS: "baton:9000",
    BATON_API_KEY: GENERATED_KEY,
    BATON_CA_FILE: "/tls/ca.crt",
    NODE_EXTRA_CA_CERTS: "/tls/ca.crt",
  };
  const volumes = [
    { name: "tls", secret: { secretName: "baton-tls" } },
    { name: "programs", configMap: { name: "programs" } },
  ];
  const container = {
    name: "load",
    image,
    command: ["node", "/programs/load-program.ts"],
    env: Object.entries(variables).map(([name, value]) => ({ name, value })),
    resources: { requests: { cpu: "100m" } },
    volumeMounts: volumes.map(({ name }) => ({ name, mountPath: `/${name}` })),
    securityContext: {
      runAsNonRoot: true,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ["ALL"] },
      seccompProfile: { type: "RuntimeDefault" },
    },
  };
  const spec = {
    restartPolicy: "Never",
    terminationGracePeriodSeconds: 120,
    containers: [container],
    volumes,
  };
  return { apiVersion: "v1", kind: "Pod", metadata: { name: "load" }, spec };
}
