// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Makes what is installed: node build.mjs [DIR] (default: dist).
 */
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { po } from "gettext-parser";

const here = import.meta.dirname;
const target = path.resolve(process.argv[2] ?? path.join(here, "dist"));

/* Cockpit serves PatternFly's fonts, see page.css; its pictures are of no use. */
const withoutAssets = {
    name: "without-assets",
    setup(build) {
        build.onLoad({ filter: /react-core\/dist\/styles\/base\.css$/ }, ({ path: file }) => ({
            contents: readFileSync(file, "utf8").replace(/@font-face\s*\{[^}]*\}/g, "")
                .replace(/url\("\.\/assets\/[^)]*\)/g, "none"),
            loader: "css",
        }));
    },
};

/* Cockpit sends the one of the user's language as po.js. */
function translations() {
    for (const file of readdirSync(path.join(here, "po")).filter(name => name.endsWith(".po"))) {
        const language = path.basename(file, ".po");
        const { headers, translations } = po.parse(readFileSync(path.join(here, "po", file)));
        const plural = /plural=([^;]*)/.exec(headers["Plural-Forms"] ?? "")?.[1] ?? "n != 1";
        const texts = Object.values(translations[""] ?? {})
            .filter(({ msgid, msgstr, comments }) =>
                msgid !== "" && msgstr.some(text => text !== "") && !comments?.flag?.includes("fuzzy"))
            .map(({ msgid, msgstr }) => `${JSON.stringify(msgid)}: ${JSON.stringify([null, ...msgstr])}`);

        if (!/^[n0-9\s!=<>&|?:%()]+$/.test(plural))
            throw new Error(`${file}: Plural-Forms: ${plural}`);
        writeFileSync(path.join(target, `po.${language}.js`), `cockpit.locale({
"": {"plural-forms": (n) => ${plural}, "language": ${JSON.stringify(language)}, "language-direction": "ltr"},
${texts.join(",\n")}
});\n`);
    }
}

/* Of what is in the page besides our own. */
function licenses(inputs) {
    const packages = new Set(Object.keys(inputs).flatMap(file =>
        /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path.resolve(file)) ?? []));
    return [...packages].sort().map(folder => {
        const { name, version, license } = JSON.parse(readFileSync(path.join(folder, "package.json"), "utf8"));
        const text = readdirSync(folder).filter(file => /^licen[cs]e/i.test(file))
            .map(file => readFileSync(path.join(folder, file), "utf8").trim());
        return [`${name} ${version}: ${license}`, ...text].join("\n\n");
    }).join("\n\n----\n\n") + "\n";
}

rmSync(target, { recursive: true, force: true });
mkdirSync(target, { recursive: true });
const { outputFiles, metafile } = await build({
    entryPoints: [path.join(here, "index.tsx")],
    outdir: target,
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
    jsx: "automatic",
    target: "es2022",
    legalComments: "inline",
    define: { "process.env.NODE_ENV": "\"production\"" },
    external: ["../../static/*"],
    plugins: [withoutAssets],
});
for (const { path: file, contents } of outputFiles)
    writeFileSync(`${file}.gz`, gzipSync(contents, { level: 9 }));
for (const file of ["index.html", "manifest.json"])
    copyFileSync(path.join(here, "static", file), path.join(target, file));
writeFileSync(path.join(target, "licenses.txt"), licenses(metafile.inputs));
translations();
