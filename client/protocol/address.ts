export const subprotocol = 'lockstep.v1';
/** Protocol [W-15]: large values of results may arrive as bytes in a binary message. */
export const bytesSubprotocol = 'lockstep.v1.bytes';
export const webSocketPath = '/v1/ws';
export const defaultClientPort = 2379;
