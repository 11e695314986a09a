// The public names of durable steps.

export type { EncodedEvent } from "./step-formats.ts";
export {
  type EventDefinitions,
  type EventsOf,
  type EventTypes,
  type JobStep,
  type NotifyArguments,
  type StepContext,
  StepError,
  type StepOptions,
  type Stored,
  type WaitForOptions,
  type WithEvents,
} from "./step-types.ts";
