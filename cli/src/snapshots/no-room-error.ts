export class NoRoomError extends Error {}
