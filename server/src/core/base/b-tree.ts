import sortedBtree from 'sorted-btree';

/** The package is CommonJS. Node's default import is the whole module, but Bun's is the class. */
export const BTree: typeof sortedBtree.default = sortedBtree.default ?? sortedBtree;
