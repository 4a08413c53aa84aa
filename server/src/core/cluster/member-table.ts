import type { MemberId } from '@lockstep/client/protocol';

/** The pending automatic promotion of a learner, once it has caught up. */
export interface Promotion {
  /** The member that is removed in the same change; '' for none. */
  readonly replaces: MemberId;
}

/** The replicated data of a member. Its role is part of the Raft membership. */
export interface MemberRecord {
  readonly memberId: MemberId;
  readonly name: string;
  readonly peerAddress: string;
  /** The address for clients; '' until the member has registered. */
  readonly clientAddress: string;
  /** The id of the member's data directory; '' until the member has registered. */
  readonly directoryId: string;
  /** Absent for voters, and for learners that are promoted by an operator. */
  readonly promotion?: Promotion | undefined;
}

/**
 * A registration that was rejected because the member ID is permanently bound to another data
 * directory.
 */
export interface RegistrationRefusal {
  readonly registeredDirectory: string;
}

export class MemberTable {
  readonly #records = new Map<MemberId, MemberRecord>();

  get(memberId: MemberId): MemberRecord | undefined {
    return this.#records.get(memberId);
  }

  list(): MemberRecord[] {
    return [...this.#records.values()].sort((left, right) =>
      left.memberId < right.memberId ? -1 : 1,
    );
  }

  set(record: MemberRecord): void {
    this.#records.set(record.memberId, record);
  }

  remove(memberId: MemberId): void {
    this.#records.delete(memberId);
  }

  clearPromotion(memberId: MemberId): void {
    const record = this.#records.get(memberId);
    if (record?.promotion !== undefined) this.set({ ...record, promotion: undefined });
  }

  /** Binds the member id to the data directory, unless it is bound to another one. */
  register(record: MemberRecord): RegistrationRefusal | undefined {
    const known = this.#records.get(record.memberId);
    if (
      known !== undefined &&
      known.directoryId !== '' &&
      known.directoryId !== record.directoryId
    ) {
      return { registeredDirectory: known.directoryId };
    }
    this.#records.set(record.memberId, { ...record, promotion: known?.promotion });
    return undefined;
  }
}
