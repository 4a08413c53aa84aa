import { findPlanted } from '../etcd/comparison/planted-suite.ts';

findPlanted(0);
