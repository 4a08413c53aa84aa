import { Client, type ClientOptions } from '@lockstep/client';

/** A client whose calls outlast a busy machine, on which an election can take more than the default 5 s. */
export class PatientClient extends Client {
  constructor(options: ClientOptions) {
    super({ callTimeoutMs: 30_000, ...options });
  }
}
