# many_leases.bash: fills an etcd with leased keys, far faster than etcdctl could.

# fill_with_leases KVMIRROR HOST:PORT PREFIX KEYS KEYS_ON_A_LEASE TTL: extends a backup of one
# leased key, and restores it. The keys are /k000001 and so on, with their numbers as values.
fill_with_leases() {
	local file lease

	file=$(mktemp -u -p . leases-XXXXXX.db)
	lease=$(etcdctl --endpoints "$2" lease grant 60 | cut -d ' ' -f 2) &&
		etcdctl --endpoints "$2" put --lease "$lease" "$3/k000001" 1 >/dev/null &&
		"$1" sync "etcd://$2$3" "sqlite:$file" --stateless &&
		etcdctl --endpoints "$2" lease revoke "$lease" >/dev/null &&
		sqlite3 -bail "$file" <<-END &&
			INSERT INTO kv(key, value) SELECT printf('/k%06d', value), CAST(value AS TEXT)
				FROM generate_series(2, $4);
			DELETE FROM kv_leases;
			INSERT INTO kv_leases SELECT key, revision, NULL, 1 + (substr(key, 3) - 1) / $5, $6 FROM kv_log;
		END
		"$1" sync "sqlite:$file" "etcd://$2$3" --stateless
}
