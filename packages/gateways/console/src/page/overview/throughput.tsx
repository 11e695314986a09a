// Charts of the records and bytes per second of all brokers together.

import type { RateHistory, Traffic } from "@varve/rest-api";
import { useMemo, useRef } from "preact/hooks";
import { useChartHistory } from "../api/use-history.ts";
import { useResource } from "../api/use-resource.ts";
import { bytes, compact } from "../text/format.ts";
import { Chart } from "../ui/chart.tsx";
import { Card } from "../ui/page.tsx";
import { Loaded } from "../ui/states.tsx";
import { rateOf } from "./rates.ts";

const sampleMs = 1_000;

export function Throughput({ history }: { history: RateHistory | undefined }) {
  const traffic = useResource<Traffic>("/cluster/traffic", sampleMs);
  return <Loaded resource={traffic}>{(data) => <Charts traffic={data} history={history} />}</Loaded>;
}

function Charts({ traffic, history }: { traffic: Traffic; history: RateHistory | undefined }) {
  const pastRecords = useChartHistory(history, (sample) => [sample.producedRecords]);
  const pastBytes = useChartHistory(history, (sample) => [sample.producedBytes, sample.fetchedBytes]);
  const previous = useRef(traffic);
  const rates = useMemo(() => {
    const before = previous.current;
    previous.current = traffic;
    return (["producedRecords", "producedBytes", "fetchedBytes"] as const).map((counter) =>
      // The first reading has no rate of its own, and must not break the line.
      before === traffic ? (history?.samples.at(-1)?.[counter] ?? null) : rateOf(counter, before, traffic),
    );
  }, [traffic]);
  return (
    <div class="columns">
      <Card title="Records per second">
        <Chart
          labels={["Produced"]}
          values={rates.slice(0, 1)}
          sampleKey={traffic}
          history={pastRecords}
          format={compact}
        />
      </Card>
      <Card title="Bytes per second">
        <Chart
          labels={["Produced", "Fetched"]}
          values={rates.slice(1)}
          sampleKey={traffic}
          history={pastBytes}
          format={bytes}
        />
      </Card>
    </div>
  );
}
