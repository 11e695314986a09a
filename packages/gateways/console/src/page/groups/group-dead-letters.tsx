// The dead letters of a `run` group or a pipeline.

import type { DeadLetterCount, TopicRow } from "@varve/rest-api";
import { useState } from "preact/hooks";
import { url, withQuery } from "../api/url.ts";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { DeadLetters } from "../queues/dead-letters.tsx";
import { setQuery, useRoute } from "../shell/router.ts";
import { Form, TextField } from "../ui/controls.tsx";
import { Card } from "../ui/page.tsx";
import { Empty, Loaded } from "../ui/states.tsx";

/**
 * Finds a consumer group's dead letters. Their topic is the one in the URL, or else the one that the members have
 * named, or else `dlq.<group>` if that exists.
 */
export function useGroupLetters(id: string, named: string | undefined) {
  const { topic: given } = useRoute().query;
  const usual = `dlq.${id}`;
  const search = useResource<{ topics: readonly TopicRow[] }>(withQuery("/topics", { search: usual }));
  const topic = given || named || search.data?.topics.find(({ name }) => name === usual)?.name;
  const count = useResource<DeadLetterCount>(
    topic && url`/queues/${id}/dead-letters/count?deadLetterTopic=${topic}`,
    slowPollMs,
  );
  return { topic, search, total: count.data?.count ?? null };
}

interface Props {
  readonly id: string;
  readonly topics: readonly string[];
  readonly letters: ReturnType<typeof useGroupLetters>;
}

export function GroupDeadLetters({ id, topics, letters: { topic, search, total } }: Props) {
  return (
    <Loaded resource={search}>
      {() => (
        <>
          <TopicForm key={topic} topic={topic ?? ""} />
          {topic === undefined ? (
            <Card>
              <Empty title="No dead-letter topic found">
                If the group's <code>run</code> or pipeline has a <code>deadLetter</code> topic, name it above.
              </Empty>
            </Card>
          ) : (
            <DeadLetters owner={{ kind: "group", groupId: id, deadLetterTopic: topic, topics }} total={total} />
          )}
        </>
      )}
    </Loaded>
  );
}

function TopicForm({ topic }: { topic: string }) {
  const [typed, setTyped] = useState(topic);
  return (
    <Form class="lookup-form" onSubmit={() => setQuery({ topic: typed.trim(), after: undefined })}>
      <TextField label="Dead-letter topic" required value={typed} onChange={setTyped} />
      <button type="submit">Show</button>
    </Form>
  );
}
