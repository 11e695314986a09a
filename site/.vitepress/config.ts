// VitePress's settings. The Markdown options make it read the pages as a git host does.

import { slug } from "github-slugger";
import { defineConfig, type MarkdownRenderer } from "vitepress";
import { type Chapter, chaptersApart, chaptersByGuide } from "../api/chapters.ts";
import { manualSidebar } from "../manual/navigation.ts";
import { outputDirectory, pagesDirectory } from "../paths.ts";
import { version } from "../source.ts";
import { searchOptions } from "./search.ts";

const itemOf = ({ name, title }: Chapter) => ({ text: title, link: `/api/${name}` });

/** VitePress compiles each page as a Vue template, which would evaluate `{{ … }}` and fail on `dlq.<group>`. */
function escapeTemplateSyntax({ renderer, utils }: MarkdownRenderer): void {
  renderer.rules.html_inline = (tokens, at) => {
    const { content } = tokens[at]!;
    return /^<(?!(br|sub|sup|kbd)>)[\w-]+>$/.test(content) ? utils.escapeHtml(content) : content;
  };
  const renderInline = renderer.renderInline.bind(renderer);
  renderer.renderInline = (...args) => renderInline(...args).replaceAll("{{", "&#123;&#123;");
}

export default defineConfig({
  title: "Varve",
  description: "Event streams and background jobs for Node.js, from one small cluster",
  srcDir: pagesDirectory,
  outDir: outputDirectory,
  cacheDir: ".cache/vite",
  // Keeps the navigation's data in one file, instead of in every page.
  metaChunk: true,
  // broken-links.ts checks them in the output.
  ignoreDeadLinks: true,
  transformHead: ({ siteData }) => [["link", { rel: "icon", href: `${siteData.base}logo.svg` }]],
  markdown: {
    anchor: { slugify: (heading) => slug(heading) },
    // With the default delimiters, text such as `/topics/{name}` would lose its end.
    attrs: { leftDelimiter: "{%", rightDelimiter: "%}" },
    config: escapeTemplateSyntax,
  },
  // The search index is one large chunk, which loads only when the search opens.
  vite: { build: { chunkSizeWarningLimit: 4096 } },
  themeConfig: {
    logo: "/logo.svg",
    siteTitle: `Varve ${version}`,
    nav: [
      { text: "Get started", link: "/getting-started" },
      { text: "Manual", link: "/manual" },
      { text: "API", link: "/api/", activeMatch: "^/api/" },
      { text: "Changelog", link: "/repository/CHANGELOG" },
      { text: "Source", link: "/source" },
    ],
    sidebar: {
      "/api/": [
        { text: "API reference", link: "/api/", items: chaptersByGuide().map(itemOf) },
        { text: "Other exports", items: chaptersApart.map(itemOf) },
      ],
      "/": manualSidebar(),
    },
    outline: [2, 3],
    search: { provider: "local", options: searchOptions },
    footer: { message: "Apache-2.0, the Varve authors" },
  },
});
