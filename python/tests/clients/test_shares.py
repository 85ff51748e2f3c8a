from batonq import task
from batonq.client.http.driver import block
from batonq.client.http.transport import Request


def test_a_share_decides_which_version_gets_new_jobs(baton):
    def probe_of(version):
        @task
        def probe() -> str:
            return version

        return probe

    probes = {version: probe_of(version) for version in "12"}
    for version, probe in probes.items():
        baton.worker([probe], source="shop", version=version)

    client = baton.client
    for percent, version in [(0, "1"), (100, "2")]:
        block(client._api.call(Request("PUT", "/shares/shop/2", b'{"percent": %d}' % percent)))
        jobs = [client.enqueue(probes["1"], {}) for _ in range(20)]

        assert {job.result(timeout="30s") for job in jobs} == {version}
