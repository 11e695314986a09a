// The links between the nodes of a trie. Most nodes have one child, and a Map would triple their size.

export class BranchingNode<Level, Child extends BranchingNode<Level, Child>> {
  /** The key of this node in its parent, such as one level of a subject. */
  readonly level: Level;
  /** This trie node's children: undefined for none, the child itself for one, and a Map by level for two or more. */
  #children: Child | Map<Level, Child> | undefined;

  constructor(level: Level) {
    this.level = level;
  }

  get hasChildren(): boolean {
    return this.#children !== undefined;
  }

  child(level: Level): Child | undefined {
    const children = this.#children;
    if (children instanceof Map) return children.get(level);
    return children?.level === level ? children : undefined;
  }

  /** Adds a child, and returns it. This node must have no child of that level yet. */
  addChild(child: Child): Child {
    const children = this.#children;
    if (children === undefined) this.#children = child;
    else if (children instanceof Map) children.set(child.level, child);
    else this.#children = new Map<Level, Child>().set(children.level, children).set(child.level, child);
    return child;
  }

  /** Removes a node, which must be one of this node's children. */
  removeChild({ level }: Child): void {
    const children = this.#children;
    if (!(children instanceof Map)) this.#children = undefined;
    else if (children.delete(level) && children.size === 1) [this.#children] = children.values();
  }
}
