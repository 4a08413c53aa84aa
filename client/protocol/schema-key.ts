/** The JSON Schema for the keys with a prefix is the value of this key followed by the prefix. */
export const schemaKeyStart = '.lockstep-schema/';

/** The name of the key in a folder that tells which values of an imported file are text. */
export const shapeName = '.lockstep-document';
