// Share groups: the state of a queue partition, and the coordinator that stores it.

export {};
