/** The JSON Schema for the keys with a prefix is the value of this key followed by the prefix. */
export const schemaKeyStart = '.lockstep-schema/';
