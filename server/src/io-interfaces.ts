/**
 * The interfaces between a member and its environment. `io/` implements them with the operating
 * system, the simulator with a seed. Calls during start-up are synchronous, because nothing else
 * runs yet. Later calls use callbacks, so that the simulator, not the microtask queue, determines
 * when a disk or a peer responds.
 */

/** Called once, with an error if the operation failed. */
export type Done = (error?: Error) => void;

/** Called once, with the created file or an error. */
export type CreateCallback = (error: Error | undefined, file?: DiskFile) => void;

/** A member's data directory, as a flat list of files. */
export interface Disk {
  /** The path of the directory, for log messages and errors. */
  readonly location: string;
  /** Returns the free disk space in bytes. */
  freeBytes?(): number;
  /** Returns the total size of all files in bytes. */
  usedBytes?(): number;
  /** Returns all file names, sorted. */
  list(): string[];
  /**
   * Opens a file. It must already exist in `read` and `write` mode, and must not exist in `create`
   * mode.
   * @throws Error with the operating system's error code.
   */
  open(name: string, mode: 'read' | 'write' | 'create'): DiskFile;
  /** Renames a file atomically, replacing any existing one. Durable after {@link syncDirectory}. */
  rename(from: string, to: string): void;
  /** Durable after {@link syncDirectory}. */
  remove(name: string): void;
  /** Makes creations, renames and removals durable. */
  syncDirectory(done: Done): void;

  // Creating, renaming and removing a file can take long: the file system waits for its journal,
  // and frees each page of a large file. A running member therefore uses the following methods.

  /** Like {@link open} with `create`. */
  create(name: string, done: CreateCallback): void;
  /** Equivalent to {@link rename} followed by {@link syncDirectory}. */
  publish(from: string, to: string, done: Done): void;
  /**
   * Equivalent to calling {@link remove} for each name in order, followed by {@link syncDirectory}.
   */
  removeAll(names: readonly string[], done: Done): void;
}

export interface DiskFile {
  readonly name: string;
  size(): number;
  /**
   * Reads `length` bytes, or fewer at the end of the file. Returns a new buffer, or `into` if
   * given, which must be large enough. Reusing a buffer makes reading a large file ten times as
   * fast.
   */
  read(offset: number, length: number, into?: Uint8Array): Uint8Array;
  /**
   * Writes all bytes at `offset`; the file grows if needed. The bytes are not durable yet when
   * `done` is called. Concurrent writes to a file must not overlap.
   */
  write(offset: number, bytes: Uint8Array, done: Done): void;
  /**
   * Writes bytes and makes them durable, along with the new size if the file grows. Faster than
   * `write` followed by `sync`. Do not retry after a failure (see {@link sync}).
   * @param blockingMsMax if the write is expected to take less than this, it may block the event
   * loop and, on success, call `done` synchronously. Default: 0.
   */
  writeDurable(offset: number, bytes: Uint8Array, done: Done, blockingMsMax?: number): void;
  /**
   * Makes the file size and all completed writes durable (fdatasync). Do not retry after a failure,
   * because there is no way to know which writes reached the disk.
   */
  sync(done: Done): void;
  truncate(size: number): void;
  close(): void;
}

export type Cancel = () => void;

export interface Clock {
  /** Returns the milliseconds since an arbitrary point in time. Never decreases. */
  monotonicMs(): number;
  /** Returns the time of day in milliseconds since 1970. It may be wrong, and may jump. */
  wallMs(): number;
  /** Calls `run` every `periodMs`. Missed calls are dropped. */
  every(periodMs: number, run: () => void): Cancel;
  /** Calls `run` in the next iteration of the event loop. */
  defer(run: () => void): void;
}

/**
 * A framed, ordered, bidirectional connection to another member. Frames arrive complete or not at
 * all.
 */
export interface PeerLink {
  readonly address: string;
  /** The IP address of the other end, once it is connected. */
  readonly remoteIp?: string | undefined;
  /**
   * Passes a frame to the operating system before it returns, so that the caller may then block. If
   * that is not possible, queues the frame. The caller must check {@link queuedBytes} to limit the
   * queue.
   */
  send(frame: Uint8Array): void;
  /** Returns the number of bytes that are not yet passed to the operating system. */
  queuedBytes(): number;
  /** Stops or resumes reading, so that the sender has to wait. A few frames may still arrive. */
  setPaused?(isPaused: boolean): void;
  /**
   * Closes the link immediately. Queued frames are lost, and the handler's `closed` method is not
   * called.
   */
  close(): void;
}

export interface PeerLinkHandler {
  /** Called once when an outgoing link is connected; never for an incoming link. */
  opened(): void;
  frame(frame: Uint8Array): void;
  /** Called when part of a frame has arrived. On a slow link, a large frame takes seconds. */
  partialFrame?(): void;
  /** Called when `queuedBytes()` has dropped to 0 from 64 KiB or more. */
  drained(): void;
  /**
   * Called once when the link is refused, reset, closed by the other member, or closed after an
   * invalid frame.
   */
  closed(reason: string): void;
}

export interface PeerNetwork {
  /**
   * Tries once to connect to `address` (host:port).
   * @param ip replaces the DNS lookup of a hostname. The certificate must still match that name.
   */
  dial(address: string, handler: PeerLinkHandler, ip?: string): PeerLink;
  accept(onLink: (link: PeerLink) => PeerLinkHandler): void;
}

export interface TokenClaims {
  readonly user: string;
  /** The auth revision when the user logged in. */
  readonly revision: number;
  /** Milliseconds since 1970. */
  readonly expiresAtMs: number;
  /**
   * Part of the password hash's salt. It ties the token to one password, because a rolled-back or
   * copied store reuses revisions. Absent from JWTs and version 1.0 tokens.
   */
  readonly salt?: string | undefined;
}

export interface Tokens {
  readonly ttlMs: number;
  /**
   * @param secret the signing secret of the cluster, for tokens that use it.
   * @returns undefined if this member can only verify tokens.
   */
  issue(claims: TokenClaims, secret: string): string | undefined;
  /** Returns undefined if the signature is invalid. Does not check the expiry. */
  read(token: string, secret: string): TokenClaims | undefined;
}

export interface Verification {
  /** Undefined if the token is invalid. The expiry is not checked. */
  readonly claims: TokenClaims | undefined;
}

/** Tokens whose signatures are computed in another thread. */
export interface AsyncTokens {
  readonly ttlMs: number;
  /** Resolves with undefined if this member can only verify tokens. */
  issue(claims: TokenClaims): Promise<string | undefined>;
  /** Synchronous for a token that was verified recently. Never rejects. */
  verify(token: string): Verification | Promise<Verification>;
}

export interface Credentials {
  readonly tokens: Tokens | AsyncTokens;
  /**
   * Issues and reads tickets, which are tokens for use in URLs. They are always signed with the
   * `secret` argument.
   */
  readonly tickets: Tokens;
  hash(password: string): Promise<string>;
  matches(password: string, hash: string): Promise<boolean>;
  /** Returns a random secret for signing tokens. */
  generateSecret(): string;
  /**
   * Returns the same fingerprint for the same text within this process. The text cannot be
   * recovered from it.
   */
  fingerprint(text: string): string;
}
