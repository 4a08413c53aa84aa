import assert from 'node:assert/strict';
import { RequestError } from '@lockstep/client/internal/protocol';
import { http } from '../../../test/support/members/apis.ts';
import { readMetrics } from '../../../test/support/members/metrics-text.ts';
import { refuses, throughEveryApi } from '../support/every-api.ts';

throughEveryApi((scenario) => {
  scenario(
    '[W-85] status and metrics show the cluster version and the versions that the build supports',
    async (api) => {
      const { store } = api.open;
      const before = store.status();
      const versions = { clusterVersion: 3, clusterVersions: { lowest: 2, highest: 5 } };
      store.status = () => ({ ...before, ...versions });
      const { clusterVersion, clusterVersions } = await api.call('maintenance.status', {});
      assert.deepEqual({ clusterVersion, clusterVersions }, versions);
      const page = readMetrics((await http(api.open, '/metrics')).text);
      assert.equal(page.get('lockstep_cluster_version')?.samples[0]?.value, 3);
    },
  );

  scenario(
    '[W-86] a request that needs a newer cluster version is refused and not retryable',
    async (api) => {
      api.open.store.failure = new RequestError('cluster_too_old');
      const { data } = await refuses(api, 'lease.grant', { ttl: 5 }, [
        'cluster_too_old',
        'the cluster version does not support this request; upgrade all members',
      ]);
      assert.deepEqual([data.retryable, data.ambiguous], [false, false]);
    },
  );
});
