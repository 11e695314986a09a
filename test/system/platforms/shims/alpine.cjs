// Native packages choose their binary by two files of the system. This gives them Alpine's answers.

const fs = require("node:fs");

const { existsSync, readFileSync } = fs;
fs.existsSync = (path) => path === "/etc/alpine-release" || existsSync(path);
fs.readFileSync = (path, options) => (path === "/usr/bin/ldd" ? "musl" : readFileSync(path, options));
