// Names the members of a group or the workers of a queue so that no two look alike.

interface Member {
  readonly memberId: string;
  readonly clientId: string;
}

const suffixLength = 6;

/**
 * Maps each group member's id to a display name, which is its client id. Members that share a client id, such as
 * the SDK's default, also get the end of their member id, since a Kafka client's member id starts with its client
 * id.
 */
export function memberNames(members: readonly Member[]): ReadonlyMap<string, string> {
  const byClient = Map.groupBy(members, ({ clientId }) => clientId);
  return new Map(
    members.map(({ memberId, clientId }) => {
      const isDistinct = clientId !== "" && byClient.get(clientId)!.length === 1;
      return [memberId, isDistinct ? clientId : `${clientId || "member"}-${memberId.slice(-suffixLength)}`];
    }),
  );
}

/** Returns copies of a group's members, with their display names as `clientId`. */
export function withNames<Row extends Member>(members: readonly Row[]): readonly Row[] {
  const names = memberNames(members);
  return members.map((member) => ({ ...member, clientId: names.get(member.memberId)! }));
}
