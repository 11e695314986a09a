// The console's sections, with the key that follows `g` to open each, and an SVG path as its icon.

export const sections = [
  { name: "Overview", path: "", key: "o", icon: "M3 12h4l3-8 4 16 3-8h4" },
  { name: "Topics", path: "topics", key: "t", icon: "M12 3l9 5-9 5-9-5zM3 12.5l9 5 9-5M3 17l9 5 9-5" },
  { name: "Groups", path: "groups", key: "g", icon: "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4" },
  { name: "Queues", path: "queues", key: "q", icon: "M3 13l3-8h12l3 8v6H3zM3 13h5l2 3h4l2-3h5" },
  { name: "Replay", path: "replay", key: "r", icon: "M4 4v5h5M4.5 9A8 8 0 1 1 4 13M11 9.5v5l4-2.5z" },
] as const;
