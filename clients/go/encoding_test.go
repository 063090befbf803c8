package leasehold

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"math"
	"math/big"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

type money struct{ cents int }

type writeOnly struct{ cents int }

func (w writeOnly) MarshalJSON() ([]byte, error) { return json.Marshal(map[string]int{"c": w.cents}) }

// replayOf stores a text as another client would, and replays it.
func replayOf[T any](t *testing.T, c *Client, stored string) (T, error) {
	t.Helper()
	key := Payload(stored + reflect.TypeOf(new(T)).String()).value.(string)
	want(t, check(c.acquire(background, onKey("idempotent", key), []Option{long})).finish([]byte(stored)), nil)
	return Idempotent[T](background, c, key, nil)
}

func TestAReplayKeepsTheDigitsOfANumber(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	for text, wanted := range map[string]any{
		"900": 900.0, "0.1": 0.1, "10.0": 10.0, "1e+30": 1e30, "9007199254740992": float64(1 << 53),
		"9007199254740993": nil, "1152921504606846976": nil, "-1152921504606847000": nil, "0.12345678901234567891": nil, "1e999": nil,
	} {
		if wanted == nil {
			wanted = json.Number(text)
		}
		equal(t, check(replayOf[any](t, c, text)), wanted)
		equal(t, check(replayOf[map[string]any](t, c, `{"a":[`+text+`]}`))["a"].([]any)[0], wanted)
		type inner struct{ N any }
		equal(t, check(replayOf[map[int]struct{ inner }](t, c, `{"1":{"N":`+text+`}}`))[1].N, wanted)
	}
	equal(t, check(replayOf[any](t, c, "1 of 2")), any("1 of 2"))
}

func TestTypedResultsOfOtherLanguagesAreRead(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	equal(t, check(replayOf[string](t, c, "leasehold-result/1 python [\"a b\"]\n\"9.50\"")), "9.50")
	equal(t, check(replayOf[uint64](t, c, "leasehold-result/1 node n\n18446744073709551615")), math.MaxUint64)
	want(t, errOf(replayOf[string](t, c, "leasehold-result/2 node n\n1")), ErrNoResult)
	want(t, errOf(replayOf[any](t, c, "leasehold-result/10\n1")), ErrNoResult)
}

func TestADroppedResultIsNotReplayedAsZero(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	for i, value := range []any{money{9}, &struct{ Sum money }{money{9}}, errors.New("declined"), strings.NewReader("a")} {
		own, err := Idempotent(background, c, strconv.Itoa(i), returning(value), long)
		want(t, err, ErrNoResult)
		equal(t, own, value)
		want(t, errOf(Idempotent[any](background, c, strconv.Itoa(i), nil)), ErrNoResult)
	}
	want(t, errOf(replayOf[money](t, c, `{}`)), ErrNoResult)
	want(t, errOf(replayOf[[]writeOnly](t, c, `[{"c":9}]`)), ErrNoResult)
	want(t, errOf(replayOf[*struct{ Renamed int }](t, c, `{"Cents":9}`)), ErrNoResult)
	want(t, errOf(replayOf[struct{}](t, c, `{"Cents":9}`)), nil)
	equal(t, check(replayOf[struct{ Fee int }](t, c, `{"Cents":9,"fee":0}`)).Fee, 0)
	for _, n := range []int64{9, 1} {
		sum := check(Idempotent(background, c, "big", returning(*big.NewInt(n)), long))
		equal(t, sum.Int64(), 9)
	}
}

func TestAPayloadWithoutContentInJSONIsRefused(t *testing.T) {
	t.Parallel()
	c, body := open(t, "memory:"), bytes.NewBufferString("a")
	for _, payload := range []any{
		body, *body, io.NopCloser(body), io.LimitReader(body, 1), http.NoBody, money{9}, struct{ money }{}, *big.NewInt(9),
		map[string]any{"a": []any{1, &money{9}}}, struct{ ID, Body any }{1, body},
	} {
		want(t, errOf(Idempotent(background, c, "k", returning(1), Payload(payload))), ErrInvalid)
	}
	type inner struct{ A int }
	type tagged struct {
		inner
		sync.Mutex
		cache int `json:"-"`
	}
	for text, payload := range map[string]any{
		`{}`: struct{}{}, `null`: nil, `9`: big.NewInt(9), `{"c":9}`: writeOnly{9}, `{"A":1}`: &tagged{inner: inner{1}, cache: 2},
		`["1970-01-01T00:00:00Z"]`: []time.Time{time.Unix(0, 0).UTC()},
	} {
		equal(t, Payload(payload), Payload(text))
	}
}

func TestAFieldThatJSONOmitsIsLoggedOnce(t *testing.T) {
	t.Parallel()
	var log transcript
	c := openWith(t, Config{Store: "memory:", Logger: slog.New(slog.NewTextHandler(&log, nil))})
	type order struct{ ID, cents int }
	type stamped struct {
		time.Time
		Cents int
	}
	for _, key := range []string{"a", "b"} {
		check(Idempotent(background, c, key, returning(order{1, 9}), Payload(order{1, 9}), long))
		equal(t, check(Idempotent[order](background, c, key, nil, Payload(`{"ID":1}`))).ID, 1)
	}
	check(Idempotent(background, c, "c", returning("\xff"), Payload(stamped{Cents: 9}), long))
	equal(t, [3]int{log.count("order.cents"), log.count("stamped"), log.count("UTF-8")}, [3]int{2, 1, 1})
}

func TestANestedIdFailsAtOnceAlsoWithAWait(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	_, err := Idempotent(background, c, "k", func(ctx context.Context, _ uint64) (int, error) {
		return Idempotent(ctx, c, "k", returning(1), Wait(time.Second))
	}, long)
	want(t, err, ErrNested)
	want(t, err, ErrInProgress)
}

func TestNoResultOfAnInnerIdDoesNotSayDone(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	_, err := Idempotent(background, c, "outer", func(ctx context.Context, _ uint64) (int, error) {
		return 0, errors.Join(io.EOF, errOf(Idempotent(ctx, c, "inner", returning(math.NaN()), long)))
	}, long)
	want(t, err, io.EOF)
	equal(t, errors.Is(err, ErrNoResult), false)
}

func TestWorkThatStopsEarlyLeavesTheIdFree(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	ctx, cancel := context.WithCancel(background)
	defer cancel()
	want(t, errOf(Idempotent(ctx, c, "k", func(ctx context.Context, _ uint64) (int, error) {
		cancel()
		return 1, ctx.Err()
	}, long)), context.Canceled)
	equal(t, check(Idempotent(background, c, "k", returning(10), long)), 10)
}

func TestASerializerStoresAResultAndAReplayIsTold(t *testing.T) {
	t.Parallel()
	c, replays := open(t, "memory:"), 0
	options := []Option{long, OnReplay(func() { replays++ }), Serializer(func(m money) (string, error) {
		if m.cents < 0 {
			return "", io.EOF
		}
		return strconv.Itoa(m.cents), nil
	}, func(text string) (money, error) {
		cents, err := strconv.Atoi(text)
		return money{cents}, err
	})}
	want(t, errOf(Idempotent[int](background, c, "k", nil, options...)), ErrInvalid)
	for i, cents := range []int{9, 1} {
		equal(t, check(Idempotent(background, c, "k", returning(money{cents}), options...)), money{9})
		want(t, errOf(Idempotent(background, c, "negative", returning(money{-1}), options...)), ErrNoResult)
		equal(t, replays, 2*i)
	}
	check(Idempotent(background, c, "text", returning("nine"), long))
	want(t, errOf(Idempotent[money](background, c, "text", nil, options...)), ErrNoResult)
}
