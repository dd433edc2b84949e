/* test_document.c: the keys that a configuration file or an export gives, and
 * what is refused. In the tables, ` stands for a double quote. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/document/document.h"
#include "tests/lib/sweep.h"

#define TEXT_MAX 1024
#define Y "a.yml"
#define J "a.json"
#define P "a.properties"
#define ENV "prod.env"

/* From the output of Consul 1.8 and etcdctl 3.4. */
#define CONSUL                                           \
	"[\n\t{\n\t\t`key`: `d/\\u003c`,\n\t\t`flags`: " \
	"18446744073709551615,\n\t\t`value`: `AP8K`\n\t}\n]"
#define HEADER                                                     \
	"`header`:{`cluster_id`:14841639068965178418,`member_id`:" \
	"10276657743932975437,`revision`:5,`raft_term`:2}"
#define KVS                   \
	"`kvs`:[{`key`:`L2L/" \
	"`,`create_revision`:3,`mod_revision`:3,`version`:1"
#define ETCD               \
	"{" HEADER "," KVS \
	",`value`:`eA==`,`lease`:7587899872885658120}],`count`:1}"
#define TREE "{`key`:`/a`,`value`:`MQ==`,`index`:19,`version`:19}"
#define CONSUL_API                                           \
	"[{`LockIndex`:1,`Key`:`d/`,`Flags`:7,`Value`:null," \
	"`Session`:`0b41`,`CreateIndex`:9,`ModifyIndex`:9}]"
#define INDEXES "`modifiedIndex`:4,`createdIndex`:4"
#define V2(node) "{`action`:`get`,`node`:{" node "}}"
#define V2_KEY(key, more) "{`key`:`" key "`,`value`:`1`," more INDEXES "}"
#define V2_DIR(key, nodes) \
	"`key`:`" key "`,`dir`:true,`nodes`:[" nodes "]," INDEXES
#define V2_ROOT(nodes) V2("`dir`:true,`nodes`:[" nodes "]")

static const struct row {
	const char *name, *text;
	const char *result; /* the keys, or a part of the error */
} good[] = {
    {Y, "db:\n  host: a\nb: 1.10\nc: 007\nd: no",
     "/b=1.10;/c=007;/d=no;/db/host=a;"},
    {Y, "a:\nb: ~\nc: NULL\nd: 'null'\ne: !!str ~",
     "/a=;/b=;/c=;/d=null;/e=~;"},
    {Y, "a: [1.10, 007, no, '1', true, ~, !!int '2', 1., {z: 1, b: {}}]",
     "/a=[1.10,`007`,`no`,`1`,true,null,2,`1.`,{`z`:1,`b`:{}}];"},
    {Y, "---\na: {}\nb: []\n---", "/b=[];"},
    {Y, "- a", "=[`a`];"},
    {Y, "{a/b: 1, '': 2, '<<': 3}", "/=2;/<<=3;/a/b=1;"},
    {Y, "a: |\n x\n y\nb: 1", "/a=x%0Ay%0A;/b=1;"},
    {Y, "a: &x 1\nb: &x 2\n*x : *x", "/2=2;/a=1;/b=2;"},
    {Y, "d: &d {a: 1, m: {x: 1}}\n<<: [*d, {a: 2, b: 2}]\nm: {y: 3}",
     "/a=1;/b=2;/d/a=1;/d/m/x=1;/m/y=3;"},
    {J, "{}", ""},
    {J, "{`a`:12345678901234567890,\n`b`:null,`c`:[ -1E+2, `\\n\\u0000\\/` ]}",
     "/a=12345678901234567890;/b=;/c=[-1E+2,`\\n\\u0000/`];"},
    {P, "#c\\\n a.b = 1 \nc:x\\\n  #y\nd\ne\\ f \\t\\ud83d\\ude00",
     "/a.b=1 ;/c=x#y;/d=;/e f=%09%F0%9F%98%80;"},
    {P, "a=\xd0\x9f\xc3\xbc", "/a=%D0%9F%C3%BC;"},
    {P, "#---\na=1\n#---\n# c\n#---\nb=2\n #---\n#----\nc=\\\n#---\n\n!---",
     "/a=1;/b=2;/c=#---;"},
    {NULL, "# c\na: b=c", "/a=b=c;"},
    {NULL, CONSUL, "d/<=%00%FF%0A flags 18446744073709551615;"},
    {Y, "[{`flags`:0,`key`:`d/`,`value`:null}]", "d/=;"},
    {NULL, "[{`key`:`a`,`flags`:`7`,`value`:``}]", "a= flags 7;"},
    {NULL, "[]", ""},
    {NULL, ETCD, "/b%FF=x leased;"},
    {NULL, "{`count`:1," KVS ",`value`:``}]," HEADER "}", "/b%FF=;"},
    {NULL, "{" HEADER "}", ""},
    {NULL,
     TREE "\n{`key_b64`:`L/"
	  "8=`,`unreadable`:true}\n{`key`:`.`,`value`:``,`attrs`:`eA==`}",
     ".= attrs x;/a=1;/%FF= unreadable;"},
    {NULL, "[" TREE "]", "/a=1;"},
    {NULL, "{`key`:`a`,`value`:`test`}", "/key=a;/value=test;"},
    {J, "[{`key`:`a`,`value`:`MQ==`},{`key`:`b`}]", "a=1;b=;"},
    {NULL, "[{`key`:`a`,`flags`:null,`value`:null,`note`:[{}]}]", "a=;"},
    {NULL, "[{`KEY`:`a`,`Flags`:7,`Value`:`M\\r\\nQ=\\n=\\n`}]",
     "a=1 flags 7;"},
    {NULL, "[{`key`:`a`,`Key`:`b`,`KEY`:null}]", "b=;"},
    {NULL, "[{`key`:`a`,`value`:`MQ==`,`index`:1,`version`:1}]", "a=1;"},
    {NULL, "{`header`:{`revision`:1},`kvs`:[1]}",
     "/header/revision=1;/kvs=[1];"},
    {NULL, CONSUL_API, "d/= flags 7 leased;"},
    {NULL, V2("`dir`:true"), ""},
    {Y, V2("`key`:`/\\u003c`,`value`:``," INDEXES), "/<=;"},
    {NULL, V2_ROOT(V2_KEY("/b", "`ttl`:5,") "," V2_KEY("/a", "")),
     "/a=1;/b=1 leased;"},
    {NULL,
     V2_ROOT(
	 V2_KEY("/a", "") ",{" V2_DIR("/d", V2_KEY("/d/a", "")) ",`ttl`:5}"),
     "/a=1;/d/a=1 leased;"},
    {NULL, V2("`key`:`/a`,`value`:`1`"),
     "/action=get;/node/key=/a;/node/value=1;"},
    {NULL, V2("`dir`:`/tmp`"), "/action=get;/node/dir=/tmp;"},
    {NULL, V2("`dir`:true,`a`:1"), "/action=get;/node/a=1;/node/dir=true;"},
    {NULL, "{`action`:`copy`,`node`:{`dir`:true}}",
     "/action=copy;/node/dir=true;"},
    {NULL, "{`action`:`get`,`node`:{`dir`:true},`a`:1}",
     "/a=1;/action=get;/node/dir=true;"},
    {NULL, "{`errorCode`:1,`message`:`a`}", "/errorCode=1;/message=a;"},
    {Y, "{`action`: get, node: 1}", "/action=get;/node=1;"},
    {ENV, "# c\nA=a b#c$\n\n B = f(x) -y=1  # c\nC=\nD= # c\nE=#e\na.b-c/d=a~",
     "/A=a b#c$;/B=f(x) -y=1;/C=;/D=;/E=#e;/a.b-c/d=a~;"},
    {".env", "export A=`a #b` # c\nexport=1\nexport B = 'a\\bc$d`'",
     "/A=a #b;/B=a\\bc$d`;/export=1;"},
    {"a/.env.local", "A=`a\n# b\\\nc`\nB='\n'", "/A=a%0A# bc;/B=%0A;"},
    {"A.ENV", "A=`\\`\\\\n\\$a\\d$`", "/A=`\\n$a\\d$;"},
    {ENV, "A='it'\\''s'\nB='it'`'`'s'", "/A=it's;/B=it's;"},
    {ENV, "A=x?a=1&b=2\nB=App <a@b>|c\nC=S=x;P=1",
     "/A=x?a=1&b=2;/B=App <a@b>|c;/C=S=x;P=1;"},
    {ENV, "B=1\nA=2\nB=3\nB=", "/A=2;/B=;"},
    {ENV, "{`a`:`b`}", "/a=b;"},
    {".env.yml", "a: 'b'", "/a=b;"},
    {"a.env.properties", "a='b'", "/a='b';"},
};

static const struct row bad[] = {
    {J, " \n", "empty"},
    {Y, "# c\n---", "empty"},
    {P, "! c", "empty"},
    {Y, "SECRET", "single value"},
    {J, "null", "single value"},
    {Y, "a: 1\n---\nb: 2", "line 3: a second document"},
    {Y, "a: {x: 1}\na: {y: 1}", "line 2: duplicate name 'a', first in line 1"},
    {Y, "a/b: 1\na: {b: 1}", "line 2: duplicate name '/a/b'"},
    {J, "[{`a`:1,\n`\\u0061`:1}]", "line 2: duplicate"},
    {P, "a=\\\nSECRET\na=2", "line 3: duplicate"},
    {Y, "a: &a [*a]", "its own anchor"},
    {Y, "a: *SECRET", "no anchor"},
    {Y, "a: !SECRET", "custom tags"},
    {Y, "a: {{ x }}", "a name cannot be"},
    {Y, "<<: [1]", "takes maps"},
    {Y, "<<: {}\n<<: {}", "line 2: '<<' is given twice"},
    {Y, "a:\n\tb: 1", "line 2: not YAML: the line is indented"},
    {NULL, "a: 'SECRET\nb: 1", "begins in line 1"},
    {Y, "a: 1\nb: \xfc", "line 2: invalid UTF-8"},
    {P, "a=\xc3\xbc\xfc", "invalid UTF-8"},
    {P, "a=\xfc", "line 1: invalid UTF-8; convert the file with `iconv"},
    {P, "a=1\nb=\xcf\xf0\xe8\xe2\xe5\xf2", "line 2: invalid UTF-8"},
    {NULL, "a=1\nb=\xcf\xf0\xe8\xe2\xe5\xf2", "line 2: invalid UTF-8"},
    {J, "{\n`a`:`\xa4`}", "line 2: invalid UTF-8"},
    {P, "a=1\n<<<<<<< HEAD", "line 2: a git conflict"},
    {P, "version https://git-lfs.github.com/spec/v1\nsize 1", "LFS"},
    {P, "a=C:\\users", "\\u escape"},
    {P, "a=1,\\", "cut short"},
    {J, "{`a`:007}", "expected a value"},
    {J, "{`a`:1,\n}", "line 1: not JSON: a comma"},
    {J, "[`\\ud800`]", "\\u escape"},
    {J, "{}\n{}", "line 2: not JSON"},
    {NULL, "<html>", "cannot tell"},
    {NULL, "Warning: " TREE, "damaged export"},
    {NULL, "[{`key`:`/a`,`value`:`MQ==`}]", "set format="},
    {NULL, "[{`key`:`L2E=`,`value`:`MQ==`}]", "set format="},
    {NULL, "[{`key`:`a`,`value`:`SECRET`}]", "not base64"},
    {NULL, "[{`key`:`a`},\n{`value`:``}]", "line 2: not the output"},
    {NULL, "[{`key`:`a`},\n{`Key`:`a`}]", "line 2: duplicate"},
    {NULL, "[{`key`:`a`,`flags`:0,`value`:`SECRET`}]", "not base64"},
    {NULL, "[{`key`:`a`,`flags`:18446744073709551616,`value`:``}]", "64-bit"},
    {NULL, "{" HEADER "," KVS "}]}", "--keys-only"},
    {NULL, "{" HEADER "," KVS ",`valuf`:``}]}", "unknown"},
    {NULL, "{" HEADER ",`more`:true}", "--limit"},
    {NULL, "{" HEADER ",`count`:2}", "--count-only"},
    {NULL, "{`key`:`/a`,`index`:2,`version`:2}", "store list"},
    {NULL, TREE "\n" TREE, "line 2: duplicate"},
    {NULL, "rpc error: ACL not found", "cannot tell"},
    {J, "{`errorCode`:100,`message`:`Key not found`,`cause`:`/a`,`index`:1}",
     "error 100"},
    {J,
     "{`action`:`set`,`node`:" V2_KEY("/a", "") ",`prevNode`:" V2_KEY("/a",
								      "") "}",
     "'action' is not"},
    {J, V2_KEY("/a", ""), "damaged export"},
    {J, "{`action`:`get`,`a`:1,`node`:" V2_KEY("/a", "") "}", "damaged export"},
    {J, V2("`dir`:true,`a`:1,`nodes`:[" V2_KEY("/a", "") "]"),
     "damaged export"},
    {J, V2_ROOT("{`key`:`/a`," INDEXES "}"), "'value' is missing"},
    {J, V2_ROOT("{`dir`:true}"), "'key' is missing"},
    {J, V2_ROOT("{`key`:`/a`,`value`:1}"), "wrong type"},
    {J, V2_ROOT("{`key`:`/a`,`dir`:true,`value`:`SECRET`}"), "for a directory"},
    {J, V2_ROOT(V2_KEY("/a", "`nodes`:[],")), "'dir' is missing"},
    {J, V2_ROOT(V2_KEY("/a", "`value`:`2`,")), "repeated"},
    {J, V2_ROOT("{`key`:`/a`,`dir`:true,`nodex`:[]}"), "unknown"},
    {J, V2_ROOT(V2_KEY("/a", "") "," V2_KEY("/a", "")), "duplicate"},
    {P, "a=1\n#---\nb=2", "line 2: a second section"},
    {P, "a=1\n# c\n!--- \n\na=2", "line 3: a second section"},
    {NULL, "A=SECRET", "format=env"},
    {"app.conf", "A=SECRET", "format=properties"},
    {".env.d/a", "A=SECRET", "cannot tell"},
    {".envrc", "A=SECRET", "cannot tell"},
    {"a.toml", "a = 1", "cannot tell"},
    {ENV, "# c", "empty"},
    {ENV, "A='\n'\nB=${SECRET}", "line 3: a shell would expand the '$'"},
    {ENV, "A=`a\n$SECRET`", "line 2: a shell would expand the '$'"},
    {ENV, "A=~/SECRET", "the '~'"},
    {ENV, "A=SECRET:~", "the '~'"},
    {ENV, "A=SECRET\\n", "the '\\'"},
    {ENV, "A=SECRET; export A", "the ';'"},
    {ENV, "A=(SECRET)", "the '('"},
    {ENV, "A=`SECRET\\n`", "an escape such as"},
    {ENV, "A={`SECRET`:1}", "quotes inside"},
    {ENV, "A=`a `SECRET``", "after the closing quote"},
    {ENV, "A='SECRET'#c", "after the closing quote"},
    {ENV, "A='SECRET''s'", "after the closing quote"},
    {ENV, "A=1\nB='SECRET\nC=1", "line 2: the quote is never closed"},
    {ENV, "A=SECRET B=1", "at the space"},
    {ENV, "A= B=1", "at the space"},
    {ENV, "export A=a SECRET", "at the space"},
    {ENV, "A=1\nSECRET", "line 2: expected NAME=VALUE"},
    {ENV, "A: SECRET", "expected NAME=VALUE"},
};

static const struct row numbered[] = {
    {Y, "a: [x, {b: [1.10]}, [y]]", "/a/0=x;/a/1/b/0=1.10;/a/2/0=y;"},
    {J, "[0,1,2,3,4,5,6,7,8,9,10]",
     "/0=0;/1=1;/10=10;/2=2;/3=3;/4=4;/5=5;/6=6;/7=7;/8=8;/9=9;"},
    {Y, "{a: {}, b: [], c: ~, d: '', e: [{}]}", "/a=true;/b=;/d=;/e/0=true;"},
    {Y, "{a: {b: ~}, c: [~, x], d: [~]}", "/a=true;/c/1=x;/d=;"},
    {J, "{}", ""},
    {Y, "a:", ""},
    {J, "[{\"Key\":\"a\",\"Value\":\"b\"}]", "/0/Key=a;/0/Value=b;"},
    {Y, "a/0: x\na: [y]", "line 2: duplicate name '/a/0', first in line 1"},
};

enum saved { PLAIN, NEWLINE, CRLF, CR, BOM, UTF16_LE, UTF16_BE, WAYS };

static struct slice save(const char *text, enum saved how, char to[TEXT_MAX])
{
	static const char *const boms[WAYS] = {[BOM] = "\xef\xbb\xbf",
					       [UTF16_LE] = "\xff\xfe",
					       [UTF16_BE] = "\xfe\xff"};
	size_t n;

	memset(to, 0, TEXT_MAX);
	n = (size_t)snprintf(to, TEXT_MAX, "%s", how >= BOM ? boms[how] : "");
	for (; *text != '\0'; text++) {
		n += how == UTF16_BE;
		if (*text == '\n' && (how == CR || how == CRLF)) {
			to[n++] = '\r';
		}
		if (*text != '\n' || how != CR) {
			to[n++] = *text == '`' ? '"' : *text;
		}
		n += how == UTF16_LE;
	}
	if (how == NEWLINE) {
		to[n++] = '\n';
	}
	return slice_of(to, n);
}

static void print_pair(FILE *f, const struct document_pair *p)
{
	char buf[SLICE_PRINT_MAX];

	fprintf(f, "%s=", slice_print(p->key, buf, sizeof buf));
	fputs(slice_print(p->value, buf, sizeof buf), f);
	if (p->flags != 0) {
		fprintf(f, " flags %" PRIu64, p->flags);
	}
	if (p->attrs.n > 0) {
		fprintf(f, " attrs %s", slice_print(p->attrs, buf, sizeof buf));
	}
	fprintf(f, "%s%s;", p->leased ? " leased" : "",
		p->unreadable ? " unreadable" : "");
}

struct result {
	int status;
	enum document_format format;
	char text[TEXT_MAX];
};

static struct result load_with(enum document_lists lists, const char *name,
			       struct slice text)
{
	struct result r = {0};
	struct document d = {0};
	struct kv_err err = {0};
	FILE *f = fmemopen(r.text, sizeof r.text, "w");

	r.status = document_guess(name, lists, text, &r.format, &err);
	if (r.status == KV_OK) {
		r.status = document_parse(
		    r.format, lists, DOCUMENT_NAMES_RELATIVE, text, &d, &err);
	}
	assert_true(r.status == KV_OK || d.n == 0);
	fputs(err.text, f);
	for (size_t i = 0; i < d.n; i++) {
		assert_ptr_equal(document_find(&d, d.pairs[i].key),
				 &d.pairs[i]);
		print_pair(f, &d.pairs[i]);
	}
	fclose(f);
	document_free(&d);
	return r;
}

static struct result load(const char *name, struct slice text)
{
	return load_with(DOCUMENT_LISTS_JSON, name, text);
}

static void refused(const char *name, struct slice text, const char *why)
{
	struct result r = load(name, text);

	if (r.status != KV_BAD_ARGUMENT || strstr(r.text, why) == NULL) {
		fail_msg("expected '%s', got '%s'", why, r.text);
	}
	assert_null(strstr(r.text, "SECRET"));
}

static void test_keys(void **state KV_UNUSED)
{
	char text[TEXT_MAX], want[TEXT_MAX];

	for (size_t i = 0; i < KV_COUNT(good); i++) {
		save(good[i].result, PLAIN, want);
		for (enum saved how = PLAIN; how <= BOM; how++) {
			struct result r =
			    load(good[i].name, save(good[i].text, how, text));

			assert_string_equal(r.text, want);
		}
	}
}

static void test_utf16(void **state KV_UNUSED)
{
	static const char *const yaml[] = {"a: 1\nb:\n  c: x\n", "a: |\n  x",
					   "a: |\r\n  x\r\n"};
	char text[TEXT_MAX], plain[TEXT_MAX];

	for (enum saved how = UTF16_LE; how <= UTF16_BE; how++) {
		for (size_t i = 0; i < KV_COUNT(yaml); i++) {
			struct result r = load(Y, save(yaml[i], how, text));
			struct result want =
			    load(Y, save(yaml[i], PLAIN, plain));

			assert_int_equal(r.status, KV_OK);
			assert_string_equal(r.text, want.text);
		}
		refused(Y, save("a: 1\nb: [\n", how, text), "not YAML");
		refused(Y, save("", how, text), "is empty");
		refused(Y, save(CONSUL, how, text), "line 1: invalid UTF-8");
		refused(NULL, save("a: 1", how, text), "line 1: invalid UTF-8");
		refused(J, save("{`a`:1}", how, text), "line 1: invalid UTF-8");
		refused(P, save("a=1", how, text), "line 1: invalid UTF-8");
	}
}

static void test_numbered_lists(void **state KV_UNUSED)
{
	for (size_t i = 0; i < KV_COUNT(numbered); i++) {
		struct result r =
		    load_with(DOCUMENT_LISTS_NUMBERED, numbered[i].name,
			      slice_str(numbered[i].text));

		assert_string_equal(r.text, numbered[i].result);
	}
}

static void test_numbered_list_that_consul_imports(void **state KV_UNUSED)
{
	struct result r = load_with(DOCUMENT_LISTS_NUMBERED, J,
				    slice_str("[{\"key\":\"a\",\"b\":1}]"));

	assert_non_null(strstr(r.text, "set format="));
}

static void test_last_block_of_yaml(void **state KV_UNUSED)
{
	static const char *const rows[][2] = {
	    {"a: |\n x\n y", "/a=x%0Ay;"}, {"a: |\n x\n", "/a=x%0A;"},
	    {"a: >\n x\n y", "/a=x y;"},   {"a: >\n x\n y\n", "/a=x y%0A;"},
	    {"a: |+\n x", "/a=x;"},	   {"a: |+\n x\n\n", "/a=x%0A%0A;"},
	    {"a: |-\n x", "/a=x;"},	   {"a: |-\n x\n", "/a=x;"}};

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct result r = load(Y, slice_str(rows[i][0]));

		assert_string_equal(r.text, rows[i][1]);
	}
}

static void test_errors(void **state KV_UNUSED)
{
	char text[TEXT_MAX];

	for (size_t i = 0; i < KV_COUNT(bad); i++) {
		for (enum saved how = PLAIN; how <= BOM; how++) {
			refused(bad[i].name, save(bad[i].text, how, text),
				bad[i].result);
		}
	}
	refused(P, slice_of("a=1\n\0", 5), "line 2: a NUL");
	refused(Y, slice_of(NULL, 0), "empty");
}

static int load_row(void *ctx)
{
	const struct row *row = ctx;
	char text[TEXT_MAX];

	return load(row->name, save(row->text, BOM, text)).status;
}

static void test_no_memory(void **state KV_UNUSED)
{
	for (size_t i = 0; i < KV_COUNT(good); i++) {
		struct row row = good[i];
		bool has_keys = row.result[0] != '\0';

		/* A document without keys may need no memory. */
		assert_true(sweep_run(load_row, &row) > 0 || !has_keys);
	}
}

static void cut_and_damage(const char *name, const char *sample)
{
	char text[TEXT_MAX];
	struct slice all = save(sample, PLAIN, text);

	for (size_t at = 0; at < all.n; at++) {
		char was = text[at];

		refused(name, slice_of(text, at), "line ");
		if (at == 0 && name != NULL) {
			continue; /* without a bracket, the extension decides */
		}
		for (const char *c = "x1 \n\"#:,=]}"; *c != '\0'; c++) {
			struct result r;

			text[at] = *c;
			r = load(name, all);
			if (r.status == KV_OK && r.format < DOCUMENT_CONSUL) {
				fail_msg("expanded: %s", text);
			}
		}
		text[at] = was;
	}
}

static void test_damaged_exports(void **state KV_UNUSED)
{
	static const char *const names[] = {NULL, Y, J, P};

	for (size_t i = 0; i < KV_COUNT(names); i++) {
		cut_and_damage(names[i], CONSUL);
		cut_and_damage(names[i], ETCD);
		cut_and_damage(names[i], "{" HEADER "}");
		cut_and_damage(names[i], TREE);
		cut_and_damage(names[i], CONSUL_API);
		cut_and_damage(names[i], V2("`dir`:true"));
		cut_and_damage(names[i], V2_ROOT(V2_KEY("/a", "")));
		cut_and_damage(names[i], V2(V2_DIR("/d", V2_KEY("/d/a", ""))));
	}
}

/* Each line is a list of `width` aliases of the line before it. */
static struct slice alias_chain(char *text, int width)
{
	int n = sprintf(text, "a0: &a0 x\n");

	for (int i = 1; i <= 101; i++) {
		n += sprintf(text + n, "a%d: &a%d [", i, i);
		for (int k = 0; k < width; k++) {
			n += sprintf(text + n, "*a%d, ", i - 1);
		}
		n += sprintf(text + n, "]\n");
	}
	return slice_str(text);
}

static void test_limits(void **state KV_UNUSED)
{
	static char text[(1 << 20) + 8192];
	int n = 1 << 20;

	memset(text, '[', 101);
	memset(text + 101, ']', 101);
	assert_int_equal(load(J, slice_of(text + 1, 200)).status, KV_OK);
	refused(J, slice_str(text), "100 levels");
	refused(Y, slice_str(text), "100 levels");
	refused(Y, alias_chain(text, 1), "100 levels");
	refused(Y, alias_chain(text, 9), "aliases expand");

	memset(text, 'x', (size_t)n); /* one long name above many keys */
	memcpy(text, "? ", 2);
	n += sprintf(text + n, "\n:\n");
	for (int i = 0; i < 300; i++) {
		n += sprintf(text + n, " k%d:\n", i);
	}
	refused(Y, slice_str(text), "256 MiB");
}

static json_t *random_json(unsigned *seed, int depth)
{
	static const char *const words[] = {
	    "", "null", "007", "<<", "a/b", "\"\\\n\t\1", "\xc3\xbc", "# :"};
	int kind = rand_r(seed) % (depth == 0 ? 3 : 6);
	json_t *parent;

	if (kind == 0) {
		return json_null();
	}
	if (kind == 1) {
		return json_integer(rand_r(seed) - RAND_MAX / 2);
	}
	if (kind == 2) {
		return json_string(words[rand_r(seed) % 8]);
	}
	parent = kind == 3 ? json_array() : json_object();
	for (int i = rand_r(seed) % 5; i > 0; i--) {
		json_t *child = random_json(seed, depth - 1);

		if (json_is_array(parent)) {
			json_array_append_new(parent, child);
		} else {
			json_object_set_new(parent, words[rand_r(seed) % 8],
					    child);
		}
	}
	return parent;
}

static void test_lists_agree_with_jansson(void **state KV_UNUSED)
{
	struct document d = {0};

	for (unsigned i = 0, seed = 1; i < 1000; i++) {
		json_t *list = json_pack("[o]", random_json(&seed, 4));
		char *text =
		    json_dumps(list, JSON_INDENT(2) | JSON_ENSURE_ASCII);
		char *want = json_dumps(list, JSON_COMPACT);

		for (enum document_format f = DOCUMENT_YAML; f <= DOCUMENT_JSON;
		     f++) {
			assert_int_equal(document_parse(f, DOCUMENT_LISTS_JSON,
							DOCUMENT_NAMES_RELATIVE,
							slice_str(text), &d,
							NULL),
					 KV_OK);
			assert_true(d.n == 1 && slice_eq(d.pairs[0].value,
							 slice_str(want)));
		}
		free(text);
		free(want);
		json_decref(list);
	}
	document_free(&d);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_keys),
	    cmocka_unit_test(test_utf16),
	    cmocka_unit_test(test_numbered_lists),
	    cmocka_unit_test(test_numbered_list_that_consul_imports),
	    cmocka_unit_test(test_last_block_of_yaml),
	    cmocka_unit_test(test_errors),
	    cmocka_unit_test(test_no_memory),
	    cmocka_unit_test(test_damaged_exports),
	    cmocka_unit_test(test_limits),
	    cmocka_unit_test(test_lists_agree_with_jansson),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
