import { describe } from 'node:test';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { serveEtcd } from '../etcd/clients/served.ts';
import { noEtcdctl, runsScript } from '../etcd/etcdctl/suite.ts';

describe('etcd prints what the script for etcdctl expects', { skip: noEtcdctl || noEtcd }, () =>
  runsScript(1, serveEtcd),
);
