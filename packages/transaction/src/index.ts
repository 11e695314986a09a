// The transaction coordinator as a state machine.

export {};
